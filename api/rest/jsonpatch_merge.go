package rest

// mergePatch applies a merge patch (RFC 7396) to doc, and returns the result. It may change doc.
func mergePatch(doc, patch any) any {
	changes, isObject := patch.(map[string]any)
	if !isObject {
		return patch
	}
	object, isObject := doc.(map[string]any)
	if !isObject {
		object = map[string]any{}
	}
	for key, change := range changes {
		if change == nil {
			delete(object, key)
		} else {
			object[key] = mergePatch(object[key], change)
		}
	}
	return object
}
