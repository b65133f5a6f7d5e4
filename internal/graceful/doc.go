// Package graceful serves HTTPS on a listener that can be handed to the next server, in this
// process or across an exec, without losing a request. Accepted connections that have not been read
// yet are handed over with the listener.
//
// Closing an idle connection can lose a request in flight. So a member whose turn is near closes keep-alive
// connections with a response, and the drain has few to wait for. A drain charges a client only for the time that the
// server waits for it. The allowance grows by four times the slowest handshake of a client that has logged in during
// the drain, so a slow crowd is served and strangers gain nothing.
package graceful
