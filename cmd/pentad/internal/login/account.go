package login

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/internal/foundation/signon"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
)

// lockPatience is longer than one renewal can take.
const lockPatience = 30 * time.Second

// account says where a user signs in. A kubeconfig keeps it as the arguments of its plugin.
type account struct {
	issuer, clientID, listen string
	clientSecret             string
	scopes                   []string
	ca                       []byte
}

func (a *account) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&a.issuer, "issuer", "", "the provider's `URL`, as in the servers' configuration")
	flags.StringVar(&a.clientID, "client-id", "pentad", "the `ID` of a public client at the provider")
	flags.StringVar(&a.clientSecret, "client-secret", "",
		"the `secret` of a desktop client, which Google requires; it goes into the kubeconfig, so never use the console's")
	flags.StringVar(&a.listen, "listen", "127.0.0.1:7406", "the loopback `address` in the redirect URI, http://ADDRESS"+signon.CallbackPath)
	flags.StringSliceVar(&a.scopes, "scopes", nil, "the `scopes` to request (default: email, profile, groups and offline_access, if the provider lists them)")
	flags.BytesBase64Var(&a.ca, "issuer-ca-data", nil, "the content of --issuer-ca")
	_ = flags.MarkHidden("issuer-ca-data")
}

func (a *account) pluginArgs() []string {
	args := []string{
		"login", "--credential", "--issuer=" + a.issuer, "--client-id=" + a.clientID, "--listen=" + a.listen,
		"--scopes=" + strings.Join(a.scopes, ","), "--issuer-ca-data=" + base64.StdEncoding.EncodeToString(a.ca),
	}
	if a.clientSecret != "" { // a team may share the kubeconfig with builds that lack this flag
		args = append(args, "--client-secret="+a.clientSecret)
	}
	return args
}

func accountOf(k cli.Kubeconfig) (*account, error) {
	args, err := client.PluginArgs(k.Files(), k.Context)
	if err != nil {
		return nil, &process.UsageError{Err: err}
	}
	a, flags := &account{}, pflag.NewFlagSet("", pflag.ContinueOnError)
	a.addFlags(flags)
	if len(args) < 2 || args[1] != "--credential" || flags.Parse(args[2:]) != nil {
		return nil, process.Usagef("%s is missing, or its context doesn't use pentad login: name another with --kubeconfig, or write one (see pentad login --help)",
			strings.Join(k.Files(), ", "))
	}
	return a, nil
}

func (a *account) client() (*signon.Client, error) {
	provider, err := signon.NewProvider(a.issuer, "", a.ca)
	if err != nil {
		return nil, &process.UsageError{Err: err}
	}
	return &signon.Client{Provider: provider, ID: a.clientID, Secret: a.clientSecret, Scopes: a.scopes}, nil
}

// update lets one process at a time change the account's saved tokens. It saves them even if change fails.
func (a *account) update(ctx context.Context, change func(*signon.Tokens) error) error {
	cache, err := os.UserCacheDir()
	if err != nil {
		return fmt.Errorf("find a directory for the tokens: %w", err)
	}
	// With the CA in the name, a kubeconfig that trusts another CA doesn't get this refresh token.
	name := filepath.Join(cache, "pentad", "tokens", fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q", a.issuer, a.clientID, a.ca))))
	held, err := lock(ctx, name+".lock")
	if err != nil {
		return err
	}
	defer held.Close()
	data, err := os.ReadFile(name + ".json")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var tokens signon.Tokens
	_ = json.Unmarshal(data, &tokens) // with a damaged file, the user is not signed in
	before := tokens
	if err = change(&tokens); tokens == before {
		return err
	}
	data, encodeErr := json.Marshal(tokens)
	if encodeErr != nil {
		return encodeErr
	}
	return errors.Join(err, process.ReplaceFile(name+".json", data, 0o600))
}

func (a *account) save(ctx context.Context, tokens signon.Tokens) error {
	return a.update(ctx, func(saved *signon.Tokens) error {
		*saved = tokens
		return nil
	})
}

func lock(ctx context.Context, path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, lockPatience)
	defer cancel()
	for {
		err := system.TryLock(file)
		if err == nil {
			return file, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) || !backoff.Sleep(ctx, 20*time.Millisecond) {
			_ = file.Close()
			return nil, fmt.Errorf("lock %s, which another process may hold to renew the token: %w", path, err)
		}
	}
}
