// Package listing filters, sorts, pages and slims the API's lists, using Digital Rebar's query
// syntax. A Kind derives the available fields from the type of the objects.
package listing
