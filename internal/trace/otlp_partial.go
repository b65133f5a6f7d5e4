package trace

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// partialSuccess is a 200 response in which the collector rejects some spans.
type partialSuccess struct {
	rejected int64
	reason   string
}

func (p partialSuccess) Error() string {
	return fmt.Sprintf("the collector rejected %d spans: %.200q", p.rejected, p.reason)
}

// partialSuccessIn reads an ExportTraceServiceResponse. It parses the bytes by hand, because the generated
// type would link gRPC into the daemon.
func partialSuccessIn(response []byte) partialSuccess {
	partial, _ := protowire.ConsumeBytes(field(response, 1))
	rejected, _ := protowire.ConsumeVarint(field(partial, 1))
	reason, _ := protowire.ConsumeString(field(partial, 2))
	return partialSuccess{int64(rejected), reason}
}

// field returns the encoded value of a field of a protobuf message, or nil.
func field(message []byte, want protowire.Number) []byte {
	for {
		number, _, length := protowire.ConsumeField(message)
		if length < 0 {
			return nil
		}
		if number == want {
			return message[protowire.SizeTag(number):length]
		}
		message = message[length:]
	}
}
