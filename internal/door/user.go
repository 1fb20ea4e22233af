package door

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
)

// ofThisUser reports whether a request comes from a process of our own user. It looks up the
// socket's owner in /proc.
func ofThisUser(r *http.Request) bool {
	here, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if !ok {
		return false
	}
	to, err := netip.ParseAddrPort(here.String())
	if err != nil {
		return false
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	for _, path := range []string{"/proc/self/net/tcp", "/proc/self/net/tcp6"} {
		if uid, ok := userOf(path, from, to); ok {
			return uid == os.Getuid()
		}
		from, to = mapped(from), mapped(to)
	}
	return false
}

// userOf returns the owner of the socket that connects the two addresses.
func userOf(path string, from, to netip.AddrPort) (uid int, ok bool) {
	f, err := os.Open(path)
	if err != nil {
		return 0, false
	}
	defer f.Close()
	ends := [2]string{kernelForm(from), kernelForm(to)}
	for lines := bufio.NewScanner(f); lines.Scan(); {
		// sl local_address rem_address st tx_queue:rx_queue tr:when retrnsmt uid …
		if row := strings.Fields(lines.Text()); len(row) > 7 && row[1] == ends[0] && row[2] == ends[1] {
			uid, err := strconv.Atoi(row[7])
			return uid, err == nil
		}
	}
	return 0, false
}

// kernelForm formats an address as /proc/net/tcp does, in native byte order.
func kernelForm(a netip.AddrPort) string {
	var s strings.Builder
	for b := a.Addr().AsSlice(); len(b) >= 4; b = b[4:] {
		fmt.Fprintf(&s, "%08X", binary.NativeEndian.Uint32(b))
	}
	fmt.Fprintf(&s, ":%04X", a.Port())
	return s.String()
}

// mapped returns the IPv4-mapped IPv6 form of an address.
func mapped(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom16(a.Addr().As16()), a.Port())
}
