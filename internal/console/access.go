package console

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// minPassword is the minimum password length in characters. With throttled logins, a random password of this length cannot
// be guessed.
const minPassword = 12

// maxName bounds an operator's name, in characters.
const maxName = 100

// Access configures authentication. The zero value turns the console off.
type Access struct {
	// Password gives full access and ReadPassword gives read-only access. An empty password is disabled.
	Password, ReadPassword string
	// UserHeader, if set, is the header in which a reverse proxy names the authenticated user.
	UserHeader string
	// Operators are the users named by UserHeader who may refund and resolve; all other users are read-only. The
	// entry "*" stands for every user.
	Operators []string
	// TrustedProxies are the addresses from which UserHeader and X-Forwarded-For are trusted.
	TrustedProxies []netip.Prefix
}

// Enabled reports whether any form of authentication is configured.
func (a Access) Enabled() bool { return a.hasLogin() || a.UserHeader != "" }

func (a Access) hasLogin() bool { return a.Password != "" || a.ReadPassword != "" }

// Check rejects insecure settings.
func (a Access) Check() error {
	for _, password := range []string{a.Password, a.ReadPassword} {
		if password != "" && utf8.RuneCountInString(password) < minPassword {
			return fmt.Errorf("the console's password is shorter than %d characters: make one with `openssl rand -base64 18`", minPassword)
		}
	}
	switch {
	case a.Password != "" && a.Password == a.ReadPassword:
		return errors.New("the console's two passwords are equal, so everybody could refund: make another one for those who may only read")
	case len(a.Operators) > 0 && a.UserHeader == "":
		return errors.New("--console-operators names people of --console-user-header, which is not set")
	case a.UserHeader != "" && len(a.TrustedProxies) == 0:
		return fmt.Errorf("the console would believe %s from anybody: name the proxy's address in --console-trusted-proxies", a.UserHeader)
	}
	return nil
}

// ParseProxies parses a list of addresses, such as 10.0.0.7, and networks, such as 10.0.0.0/8.
func ParseProxies(list []string) ([]netip.Prefix, error) {
	var prefixes []netip.Prefix
	for _, text := range list {
		text = strings.TrimSpace(text)
		prefix, err := netip.ParsePrefix(text)
		if err != nil {
			address, addressErr := netip.ParseAddr(text)
			if addressErr != nil {
				return nil, fmt.Errorf("trusted proxy %q is neither an address nor a network such as 10.0.0.0/8", text)
			}
			prefix = netip.PrefixFrom(address.Unmap(), address.Unmap().BitLen())
		}
		prefixes = append(prefixes, prefix.Masked())
	}
	return prefixes, nil
}

func (a Access) trusts(address netip.Addr) bool {
	for _, prefix := range a.TrustedProxies {
		if prefix.Contains(address.Unmap()) {
			return true
		}
	}
	return false
}

// peer is the address that the connection comes from.
func peer(r *http.Request) netip.Addr {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	address, err := netip.ParseAddr(host)
	if err != nil {
		return netip.Addr{}
	}
	return address.Unmap()
}

// clientAddress returns the client's address. It starts at the connection's peer. While the current address is a
// trusted proxy, it moves to the next address in X-Forwarded-For, from right to left.
func (a Access) clientAddress(r *http.Request) netip.Addr {
	address := peer(r)
	hops := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	for i := len(hops) - 1; i >= 0 && a.trusts(address); i-- {
		next, err := netip.ParseAddr(strings.TrimSpace(hops[i]))
		if err != nil {
			break
		}
		address = next.Unmap()
	}
	return address
}

// canWrite reports whether a user that the proxy named may refund and resolve.
func (a Access) canWrite(person string) bool {
	return slices.Contains(a.Operators, "*") || slices.Contains(a.Operators, person)
}

// proxyUser returns the user that a trusted reverse proxy names, or "".
func (a Access) proxyUser(r *http.Request) string {
	if a.UserHeader == "" || !a.trusts(peer(r)) {
		return ""
	}
	values := r.Header.Values(a.UserHeader)
	if len(values) != 1 {
		return ""
	}
	name, err := readName(values[0])
	if err != nil {
		return ""
	}
	return name
}

var errName = errors.New("not a name")

// readName accepts a name of 1 to maxName printable characters.
func readName(text string) (string, error) {
	name := strings.TrimSpace(text)
	if name == "" || !utf8.ValidString(name) || utf8.RuneCountInString(name) > maxName ||
		strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return "", errName
	}
	return name, nil
}

// onLoopback reports whether a request uses plain HTTP to a loopback address. Browsers treat such an address as secure, so
// its cookies need no TLS.
func onLoopback(r *http.Request) bool { return r.TLS == nil && loopback(r.Host) }

func loopback(hostPort string) bool {
	host := (&url.URL{Host: hostPort}).Hostname()
	if host == "localhost" {
		return true
	}
	address, err := netip.ParseAddr(host)
	return err == nil && address.Unmap().IsLoopback()
}

// overPlainHTTP reports whether the browser connected without TLS, which would expose its cookie to the network.
func overPlainHTTP(r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	return err == nil && origin.Scheme == "http" && !loopback(origin.Host)
}
