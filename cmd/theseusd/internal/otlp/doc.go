// Package otlp exports spans to a collector with OTLP over HTTP. It never blocks the caller, and
// drops spans that the collector does not accept.
//
// The OpenTelemetry SDK would pull in gRPC and grow the daemon, which every upgrade copies to each
// member, from 20 MB to 26 MB. This package adds 0.1 MB.
package otlp
