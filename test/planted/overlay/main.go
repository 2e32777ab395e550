// Command overlay writes the edits of all named bugs into a folder, and prints the file for the flag -overlay.
package main

import (
	"fmt"
	"log"
	"os"

	"dems/test/planted"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: overlay FOLDER")
	}
	overlay, err := planted.Overlay(os.Args[1], planted.Edits)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(overlay)
}
