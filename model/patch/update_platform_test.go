package patch

import "testing"

func TestPlatform(t *testing.T) {
	const byDpkg, byRPM = 1, -1 // rpm ranks a number above letters, and dpkg below
	for _, c := range []struct {
		got, want Platform
		order     int
	}{
		{DebPlatform("ubuntu", "noble", "24.04", "arm64"), "ubuntu noble arm64", byDpkg},
		{DebPlatform("", "", "12", "amd64"), "linux v12 amd64", byDpkg},
		{RPMPlatform("almalinux", "9.6", "amd64"), "almalinux 9 amd64", byRPM},
		{RPMPlatform("amzn", "2023", "amd64"), "amzn 2023 amd64", byRPM},
	} {
		if order := c.got.Compare("1.a-1", "1.1-1"); c.got != c.want || order*c.order <= 0 {
			t.Errorf("got %q with the order %d, want %q with %d", c.got, order, c.want, c.order)
		}
	}
}
