// Package embed takes the place of etcd's package of that name in Kubernetes' storage tests.
// It starts KV_MEMBERS processes of the program in KV_SERVER, and has only what those tests use.
package embed

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
)

// Config has the fields that the tests set. Their URLs are for one member, so the launcher chooses its own.
type Config struct {
	Name, Dir, InitialCluster               string
	ListenPeerUrls, AdvertisePeerUrls       []url.URL
	ListenClientUrls, AdvertiseClientUrls   []url.URL
	UnsafeNoFsync                           bool
	ExperimentalWatchProgressNotifyInterval time.Duration
	ZapLoggerBuilder                        any
	ClientTLSInfo                           transport.TLSInfo
}

func NewConfig() *Config { return &Config{ExperimentalWatchProgressNotifyInterval: 10 * time.Minute} }

func NewZapLoggerBuilder(logger any) any { return logger }

func (*Config) InitialClusterFromName(name string) string { return name }

// Etcd is a running cluster. The tests also reach it through Server and Cluster.
type Etcd struct {
	Server  *Etcd
	urls    []string
	members []*exec.Cmd
	ready   chan struct{}
	closed  chan error
}

// The tests have their own network, so all ports are free.
var ports atomic.Int32

func nextURL() string { return fmt.Sprintf("http://127.0.0.1:%d", 10000+ports.Add(1)) }

// StartEtcd returns when all members are healthy.
func StartEtcd(config *Config) (*Etcd, error) {
	size, err := strconv.Atoi(os.Getenv("KV_MEMBERS"))
	if err != nil {
		return nil, fmt.Errorf("KV_MEMBERS: %w", err)
	}

	cluster := &Etcd{ready: make(chan struct{}), closed: make(chan error)}
	cluster.Server = cluster
	if err := cluster.start(config, size); err != nil {
		cluster.Close()
		return nil, err
	}
	close(cluster.ready)
	return cluster, nil
}

func (cluster *Etcd) start(config *Config, size int) error {
	peers := make([]string, size)
	for i := range peers {
		peers[i] = fmt.Sprintf("m%d=%s", i, nextURL())
	}

	for _, peer := range peers {
		name, peerURL, _ := strings.Cut(peer, "=")
		clientURL := nextURL()
		member := command("--name="+name, "--data-dir="+filepath.Join(config.Dir, name), "--log-level=error",
			"--listen-client-urls="+clientURL, "--advertise-client-urls="+clientURL,
			"--listen-peer-urls="+peerURL, "--initial-advertise-peer-urls="+peerURL, "--initial-cluster="+strings.Join(peers, ","),
			"--unsafe-no-fsync="+strconv.FormatBool(config.UnsafeNoFsync),
			"--experimental-watch-progress-notify-interval="+config.ExperimentalWatchProgressNotifyInterval.String())
		member.Stderr = os.Stderr
		if err := member.Start(); err != nil {
			return err
		}
		cluster.members = append(cluster.members, member)
		cluster.urls = append(cluster.urls, clientURL)
	}

	deadline := time.Now().Add(time.Minute)
	for _, clientURL := range cluster.urls {
		for !isHealthy(clientURL) {
			if time.Now().After(deadline) {
				return fmt.Errorf("%s is not healthy after a minute", clientURL)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	return nil
}

func command(flags ...string) *exec.Cmd {
	program := os.Getenv("KV_SERVER")
	if strings.HasSuffix(program, ".dll") {
		return exec.Command("dotnet", append([]string{program}, flags...)...)
	}
	return exec.Command(program, flags...)
}

func isHealthy(clientURL string) bool {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(clientURL + "/health")
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

func (cluster *Etcd) ReadyNotify() <-chan struct{} { return cluster.ready }

func (cluster *Etcd) Err() <-chan error { return cluster.closed }

func (cluster *Etcd) Cluster() *Etcd { return cluster }

func (cluster *Etcd) ClientURLs() []string { return cluster.urls }

// Stop kills the members. It panics if one has exited by itself, because the others may have hidden that from the test.
func (cluster *Etcd) Stop() {
	for _, member := range cluster.members {
		_ = member.Process.Kill()
		if err := member.Wait(); member.ProcessState.String() != "signal: killed" {
			panic(fmt.Sprintf("%s has exited: %v", member, err))
		}
	}
	cluster.members = nil
}

func (cluster *Etcd) Close() {
	cluster.Stop()
	close(cluster.closed)
}
