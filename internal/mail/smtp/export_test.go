package smtp

import (
	"context"

	"dems/internal/mail"
)

// OpenAs connects to the server in config, and then treats it as if its name were host.
func OpenAs(ctx context.Context, config Config, host string) mail.Result {
	config.Timeout = defaultTimeout
	conn, err := dial(ctx, &config)
	if err != nil {
		return classify(ctx, mail.StageConnect, err)
	}
	defer conn.close()

	config.Server.Host = host
	err = conn.open()
	return classify(ctx, conn.stage, err)
}
