"""A process's session, its refs, and the values behind them."""
