package archivefile

import "github.com/theseusd/theseus/model"

func malformed(format string, args ...any) *model.Problem {
	return model.Problemf(model.Malformed, "read the package: "+format, args...)
}

// TooLarge returns the error for a package that exceeds a limit.
func TooLarge(format string, args ...any) *model.Problem {
	return model.Problemf(model.TooLarge, "read the package: "+format, args...)
}

// Refused returns the error for an invalid package.
func Refused(format string, args ...any) *model.Problem {
	return model.Problemf(model.Refused, "read the package: "+format, args...)
}
