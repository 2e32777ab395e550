package main

import (
	"bytes"
	"errors"
	"fmt"
	"image/png"
	"io"
	"os"

	"github.com/spf13/cobra"

	"dems"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
)

// qrScale is the width of one square (module) of a QR code, in pixels.
const qrScale = 12

func ticketQRCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "qr CODE FILE",
		Short: "Save a ticket's QR code as a PNG file",
		Long: `Save a ticket's QR code as a PNG file, in black on white with a margin. CODE is the ticket code
shown by "order show" or "booking". The command does not check that the ticket exists.

FILE must not exist yet. It is created so that only you can read it, because anyone who has the QR
code can use the ticket. If FILE is -, the picture is written to standard output.`,
		Example: "  demsctl --user TORC:48213 ticket qr K7QF2M4XWJ5TZB3HNC6RDYVPGA ticket.png",
		Args: func(command *cobra.Command, arguments []string) error {
			if len(arguments) != 2 { // the usual error would quote the secret ticket code
				return fmt.Errorf("write %s", command.UseLine())
			}
			return nil
		},
		RunE: func(command *cobra.Command, arguments []string) error { return saveQRCode(p, command, arguments) },
	}
}

func saveQRCode(p *cli.Program, command *cobra.Command, arguments []string) error {
	code, valid := dems.ParseTicketCode(arguments[0])
	if !valid {
		return errors.New("CODE is not valid: specify the ticket's code of 26 letters and digits, not its number")
	}

	api, err := p.Connect()
	if err != nil {
		return err
	}
	list, err := api.QRCodes(command.Context(), code)
	if err != nil {
		return err
	}
	if len(list.QRCodes) != 1 {
		return fmt.Errorf("the front end has sent %d QR codes for one ticket", len(list.QRCodes))
	}

	var picture bytes.Buffer
	if err := png.Encode(&picture, list.QRCodes[0].Image(qrScale)); err != nil {
		return err
	}
	if arguments[1] == commandline.Dash {
		if err := commandline.CheckRedirected(p.Stdout); err != nil {
			return err
		}
		_, err := picture.WriteTo(p.Stdout)
		return err
	}
	if err := writeSecret(arguments[1], picture.Bytes()); err != nil {
		return err
	}
	return p.EmitText(list.Body, func(page io.Writer) { fmt.Fprintln(page, "Saved:", arguments[1]) })
}

// writeSecret writes a new file that only its owner can read.
func writeSecret(path string, content []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}

	_, err = file.Write(content)
	if err = errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(path) // the first error says more
	}
	return err
}
