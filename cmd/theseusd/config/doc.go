// Package config loads and validates the settings of theseusd. In order of precedence they come
// from flags, environment variables, the configuration file and defaults.
package config
