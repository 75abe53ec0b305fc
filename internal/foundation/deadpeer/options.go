// Package deadpeer ends connections to a database whose machine has died without closing them.
//
// That takes two timers. Keepalive probes cover a client that waits for an answer. They stop while sent data is
// unacknowledged, and Linux then retransmits for 15 minutes. A live machine answers probes and acknowledges data
// however long a query takes. All values here give a silent peer about 25 s.
package deadpeer

// The options of client libraries, as parts of a URL's query.
const (
	// Libpq sets both timers. tcp_user_timeout is in milliseconds, and the other times are in seconds.
	Libpq = "keepalives_idle=10&keepalives_interval=5&keepalives_count=3&" + UserTimeout
	// UserTimeout is the only one of them with which pgx can connect. pgx passes unknown options to the server, which has a
	// parameter of this name.
	UserTimeout = "tcp_user_timeout=25000"
	// PostgresJDBC turns the probes on. The driver has no option for their times, so it needs all sysctls below.
	PostgresJDBC = "tcpKeepAlive=true"
	// MariaDBJDBC sets the probes, from Java 11 on. Java has no socket option for the other timer, so it needs RetriesSysctl.
	MariaDBJDBC = "tcpKeepAlive=true&tcpKeepIdle=10&tcpKeepInterval=5&tcpKeepCount=3"
)

// The settings of Linux for clients that can't set a timer. Each network namespace has its own.
const (
	KeepaliveSysctls = "net.ipv4.tcp_keepalive_time=10 net.ipv4.tcp_keepalive_intvl=5 net.ipv4.tcp_keepalive_probes=3"
	RetriesSysctl    = "net.ipv4.tcp_retries2=6"
)
