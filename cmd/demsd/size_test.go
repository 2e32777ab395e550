package main

import "testing"

func TestByteSize(t *testing.T) {
	for text, want := range map[string]byteSize{
		"65536": 64 << 10, "64KiB": 64 << 10, "64k": 64_000, "500MB": 500e6, "500 mb": 500e6, "1.5 GiB": 3 << 29,
		"1Gi": 1 << 30, "1.0 GiB": 1 << 30,
		"": 0, "0": 0, "100": 0, "-1GB": 0, "1,5GB": 0, "big": 0, "1 GiBs": 0, "9EiB": 0, "99EiB": 0,
	} {
		var got byteSize
		if err := got.Set(text); got != want || (err == nil) != (want > 0) {
			t.Errorf("%q: %d, %v", text, got, err)
		}
	}
}
