using System.Net;
using System.Text.Json;
using Kv.Testing.Processes;

namespace Kv.Interop;

/// <summary>A NuGet feed on loopback that only reports advisories.</summary>
internal sealed class AdvisoryFeed : IAsyncDisposable
{
    private readonly HttpListener _listener = new();
    private readonly Task _serving;

    public AdvisoryFeed()
    {
        _listener.Prefixes.Add(Url);
        _listener.Start();
        _serving = ServeAsync();
    }

    public string Url { get; } = $"http://127.0.0.1:{FreePorts.Next()}/";

    /// <summary>The severity, from 0 (low) to 3 (critical), by package id in lower case. It applies to all versions.</summary>
    public Dictionary<string, int> Advisories { get; } = [];

    /// <summary>Whether the feed offers advisories at all.</summary>
    public bool HasData { get; set; } = true;

    /// <summary>Whether it answers each request with an error.</summary>
    public bool IsDown { get; set; }

    public async ValueTask DisposeAsync()
    {
        _listener.Close();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            var call = await _listener.GetContextAsync();
            call.Response.StatusCode = IsDown ? 503 : 200;
            call.Response.Close(JsonSerializer.SerializeToUtf8Bytes(PageAt(call.Request.Url!.AbsolutePath)), willBlock: false);
        }
    }

    private object PageAt(string path)
    {
        var resource = new Dictionary<string, string> { ["@id"] = $"{Url}pages.json", ["@type"] = HasData ? "VulnerabilityInfo/6.7.0" : "Other" };
        var page = new Dictionary<string, string> { ["@name"] = "base", ["@id"] = $"{Url}base.json", ["@updated"] = "2025-01-01T00:00:00Z" };
        return path switch
        {
            "/index.json" => new { version = "3.0.0", resources = new[] { resource } },
            "/pages.json" => new[] { page },
            _ => Advisories.ToDictionary(static one => one.Key, one => new[] { new { severity = one.Value, url = $"{Url}{one.Key}", versions = "[0.0.0, )" } }),
        };
    }
}
