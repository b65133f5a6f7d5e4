// Package listing filters, sorts and pages the API's lists, and omits fields on request, using Digital
// Rebar's query syntax. A Kind derives the available fields from the type of the objects.
package listing
