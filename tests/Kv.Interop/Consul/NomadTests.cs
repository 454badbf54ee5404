using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Consul;

/// <summary>Runs Nomad, which contains current versions of Consul's Go client and of consul-template.</summary>
/// <remarks>Nomad listens on loopback only. Its update check, its cloud fingerprinters and all drivers except <c>raw_exec</c> are off.</remarks>
[SystemTier(Suite.Programs)]
public sealed class NomadTests
{
    [InteropFact("nomad")]
    public async Task Nomad_places_a_job_with_a_service_and_a_template()
    {
        await using var api = await ConsulApiServer.StartAsync("--listen-consul-dns=127.0.0.1:0");
        using var http = new HttpClient { BaseAddress = api.Address };
        using var target = new TcpListener(IPAddress.Loopback, FreePorts.Next());
        target.Start();
        var (port, servicePort, folder) = (FreePorts.Next(3), ((IPEndPoint)target.LocalEndpoint).Port, api.Server.Scratch);
        var (config, job, rendered) = (Path.Combine(folder, "nomad.hcl"), Path.Combine(folder, "job.hcl"), Path.Combine(folder, "rendered"));
        await File.WriteAllTextAsync(config, AgentConfig(port, api.Address));
        await File.WriteAllTextAsync(job, Job(servicePort, rendered));
        (await http.PutAsync("/v1/kv/app/greeting", new StringContent("hello"))).EnsureSuccessStatusCode();

        var log = new ConcurrentQueue<string>();
        await using var nomad = BackgroundProcess.Start("nomad", ["agent", "-dev", $"-config={config}"], log.Enqueue);
        try
        {
            await UntilAsync(() => Task.FromResult(log.Any(static line => line.Contains("node registration complete", StringComparison.Ordinal))));
            await NomadAsync("run", job);
            await UntilAsync(() => HasRenderedAsync($"hello greeting=hello 127.0.0.1:{servicePort} default"));
            (await http.PutAsync("/v1/kv/app/greeting", new StringContent("again"))).EnsureSuccessStatusCode();
            await UntilAsync(() => HasRenderedAsync($"again greeting=again 127.0.0.1:{servicePort} default"));
            await UntilAsync(async () => await CountAsync("health/service/nomad-client?passing") == 1);
            await NomadAsync("stop", "shop");
            await UntilAsync(async () => await CountAsync("catalog/service/shop") == 0);
            Assert.DoesNotContain(log, static line => line.Contains("unable to fingerprint consul", StringComparison.Ordinal));
            Assert.DoesNotContain(log, static line => line.Contains("Unexpected response code", StringComparison.Ordinal));
        }
        finally
        {
            nomad.Signal(2);                                   // on SIGINT, an agent in development mode stops its tasks
            await nomad.Ended.WaitAsync(TimeSpan.FromMinutes(1));
        }

        async Task NomadAsync(string command, string argument) =>
            (await Command.RunAsync("nomad", ["job", command, $"-address=http://127.0.0.1:{port}", "-detach", argument])).Succeeded();

        async Task<bool> HasRenderedAsync(string text) => File.Exists(rendered) && (await File.ReadAllTextAsync(rendered)).Trim() == text;

        async Task<int> CountAsync(string path) => JsonNode.Parse(await http.GetStringAsync($"/v1/{path}"))!.AsArray().Count;

        Task UntilAsync(Func<Task<bool>> isSo) => Eventually.HoldsAsync(isSo, () => string.Join('\n', log.TakeLast(60)));
    }

    private static string AgentConfig(int port, Uri consul) => $$"""
        bind_addr            = "127.0.0.1"
        disable_update_check = true
        log_level            = "info"
        ports {
          http = {{port}}
          rpc  = {{port + 1}}
          serf = {{port + 2}}
        }
        client {
          network_interface = "lo"
          cpu_total_compute = 2000
          options = {
            "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,vault"
            "driver.allowlist"     = "raw_exec"
          }
        }
        consul {
          address          = "{{consul.Authority}}"
          server_auto_join = false
          client_auto_join = false
        }
        """;

    /// <summary>The task copies its template to a file that the test reads. The template lists the job's own service once its check passes.</summary>
    private static string Job(int port, string rendered) => $$$"""
        job "shop" {
          group "shop" {
            network {
              port "web" { static = {{{port}}} }
            }
            service {
              name = "shop"
              port = "web"
              check {
                type     = "tcp"
                interval = "1s"
                timeout  = "5s"
              }
            }
            task "copy" {
              driver = "raw_exec"
              config {
                command = "/bin/sh"
                args    = ["-c", "for i in $(seq 1000); do cp local/out '{{{rendered}}}'; sleep 0.2; done"]
              }
              template {
                destination = "local/out"
                change_mode = "noop"
                data        = <<-END
                  {{ key "app/greeting" }} {{ range ls "app" }}{{ .Key }}={{ .Value }}{{ end }}
                  {{- range service "shop" }} {{ .Address }}:{{ .Port }}{{ end }}{{ range nodes }} {{ .Node }}{{ end }}
                END
              }
            }
          }
        }
        """;
}
