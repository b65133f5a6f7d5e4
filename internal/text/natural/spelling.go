package natural

// Resembles reports whether typed has the first four letters of name, or differs from it by one
// wrong, missing or extra letter, or by two swapped letters.
func Resembles(typed, name string) bool {
	same := 0
	for same < min(len(typed), len(name)) && typed[same] == name[same] {
		same++
	}
	typed, name = typed[same:], name[same:]
	for typed != "" && name != "" && typed[len(typed)-1] == name[len(name)-1] {
		typed, name = typed[:len(typed)-1], name[:len(name)-1]
	}
	swapped := len(typed) == 2 && len(name) == 2 && typed[0] == name[1] && typed[1] == name[0]
	oneLetter := len(typed) <= 1 && len(name) <= 1
	return same >= 4 || oneLetter || swapped
}
