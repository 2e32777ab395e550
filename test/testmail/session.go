package testmail

import (
	"errors"
	"io"

	"github.com/emersion/go-sasl"
	gosmtp "github.com/emersion/go-smtp"

	"dems/internal/mail"
)

// session implements gosmtp.AuthSession for one connection.
type session struct {
	server     *Server
	conn       *gosmtp.Conn
	isLoggedIn bool
	isUTF8     bool
	to         string
}

func (s *Server) newSession(conn *gosmtp.Conn) (gosmtp.Session, error) {
	opened := &session{server: s, conn: conn}
	return opened, opened.respond(s.decide(mail.StageGreeting, ""))
}

// respond carries out a rule's decision.
func (s *session) respond(decision error) error {
	if errors.Is(decision, ErrDrop) {
		_ = s.conn.Conn().Close()
	}
	if reply, ok := errors.AsType[*gosmtp.SMTPError](decision); ok {
		quoting := *reply
		quoting.Message += " <" + s.to + ">: rejected by a rule"
		return &quoting
	}
	return decision
}

func (s *session) AuthMechanisms() []string { return []string{s.server.config.Mechanism} }

func (s *session) Auth(mechanism string) (sasl.Server, error) {
	switch {
	case mechanism != s.server.config.Mechanism:
		return nil, gosmtp.ErrAuthUnknownMechanism
	case mechanism == "LOGIN":
		return &loginExchange{session: s}, nil
	}
	return sasl.NewPlainServer(func(_, user, password string) error { return s.logIn(user, password) }), nil
}

func (s *session) logIn(user, password string) error {
	s.server.Logins.Add(1)
	if user != s.server.config.User || password != s.server.config.Password {
		return gosmtp.ErrAuthFailed
	}
	err := s.respond(s.server.decide(mail.StageLogin, ""))
	s.isLoggedIn = err == nil
	return err
}

// loginExchange is the server's side of the mechanism LOGIN, which go-sasl lacks.
type loginExchange struct {
	session *session
	user    string
}

func (e *loginExchange) Next(response []byte) (challenge []byte, done bool, err error) {
	switch {
	case response == nil:
		return []byte("Username:"), false, nil
	case e.user == "":
		e.user = string(response)
		return []byte("Password:"), false, nil
	}
	return nil, true, e.session.logIn(e.user, string(response))
}

func (s *session) Mail(_ string, options *gosmtp.MailOptions) error {
	if s.server.config.User != "" && !s.isLoggedIn {
		return Reply(530, "5.7.0")
	}
	s.to = ""
	s.isUTF8 = options.UTF8
	return s.respond(s.server.decide(mail.StageSender, ""))
}

func (s *session) Rcpt(to string, _ *gosmtp.RcptOptions) error {
	if s.to != "" {
		return errors.New("a message must have only one recipient")
	}
	s.to = to
	return s.respond(s.server.decide(mail.StageRecipient, to))
}

func (s *session) Data(content io.Reader) error {
	raw, err := io.ReadAll(content)
	if err != nil {
		return err
	}
	decision := s.server.decide(mail.StageData, s.to)
	if decision != nil && !errors.Is(decision, ErrDrop) {
		return s.respond(decision)
	}

	if !s.server.config.Discard {
		message, err := parse(raw)
		if err != nil {
			return err
		}
		message.To = s.to
		message.IsUTF8 = s.isUTF8
		_, message.IsEncrypted = s.conn.TLSConnectionState()
		s.server.keep(message)
	}
	s.server.Accepted.Add(1)
	return s.respond(decision)
}

func (*session) Reset()        {}
func (*session) Logout() error { return nil }
