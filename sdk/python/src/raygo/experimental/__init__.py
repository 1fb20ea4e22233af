"""What Ray has under this name and needs tasks alone."""
