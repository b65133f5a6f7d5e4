// Package graceful serves HTTPS on a listener that can be handed to the next server, in this
// process or across an exec, without losing a request. Accepted connections that have not been read
// yet are handed over with the listener.
package graceful
