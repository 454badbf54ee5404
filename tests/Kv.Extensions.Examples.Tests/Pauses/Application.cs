using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Sockets;
using Kv.Testing.Processes;

namespace Kv.Extensions.Examples.Tests.Pauses;

/// <summary>A process of tests/Kv.AkkaApplication.</summary>
internal sealed class Application : IAsyncDisposable
{
    private static readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(3) };

    private readonly string _url = $"http://127.0.0.1:{FreePorts.Next()}";
    private readonly BackgroundProcess _process;
    private volatile bool _isPaused;

    /// <param name="program">Path of a build of the application.</param>
    /// <param name="arguments">Its arguments, besides the URL.</param>
    public Application(string program, params string[] arguments)
    {
        Program = program;
        Arguments = arguments;
        _process = BackgroundProcess.Start("dotnet", [program, "--urls", _url, .. arguments], line =>
        {
            if (line.StartsWith("beat ", StringComparison.Ordinal))
            {
                Beats.Enqueue(long.Parse(line.AsSpan("beat ".Length), CultureInfo.InvariantCulture));
            }
            else
            {
                Log.Enqueue(line);
            }
        });
    }

    /// <summary>Path of the application that was built with these tests.</summary>
    public static string Current => Path.Combine(
        KvServer.Repository(), "tests", "Kv.AkkaApplication", "bin", new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name,
        new DirectoryInfo(AppContext.BaseDirectory).Name, "Kv.AkkaApplication.dll");

    public string Program { get; }

    public string[] Arguments { get; }

    public ConcurrentQueue<string> Log { get; } = new();

    /// <summary>The times at which the messages were sent that the singleton has handled in this process.</summary>
    public ConcurrentQueue<long> Beats { get; } = new();

    public int Id => _process.Id;

    public Task<int> Ended => _process.Ended;

    public bool Runs => !_isPaused && !Ended.IsCompleted;

    public void Pause() => _isPaused = _process.Signal(Signals.Stop);

    public void Continue() => _isPaused = !_process.Signal(Signals.Continue);

    public Task KillAsync() => _process.KillAsync();

    /// <summary>Stops the process in an orderly way, and returns its exit code.</summary>
    public Task<int> TerminateAsync()
    {
        _process.Signal(Signals.Terminate);
        return Ended;
    }

    /// <summary>Sends a request, and returns the answer; null if it fails.</summary>
    public async Task<string?> AskAsync(HttpMethod method, string path)
    {
        try
        {
            using var request = new HttpRequestMessage(method, _url + path);
            using var answer = await _http.SendAsync(request);
            return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync() : null;
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
        {
            return null;
        }
    }

    public ValueTask DisposeAsync() => _process.DisposeAsync();
}
