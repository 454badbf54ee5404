using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Gateway.Tests.Services;
using Xunit;

namespace Kv.Gateway.Tests.V2;

/// <summary>Compares the v2 keys API with calls recorded from etcd 3.5.30 with <c>--enable-v2</c>.</summary>
/// <remarks>
/// <c>etcd-3.5-calls.jsonl</c> has one call per line; <c>then</c> was sent while the call waited. Indexes start at another number here, so each is
/// compared relative to the index of the first response.
/// </remarks>
public sealed partial class V2RecordedCallsTests(V2EndpointsTests.Host node) : IClassFixture<V2EndpointsTests.Host>, IDisposable
{
    private readonly SocketsHttpHandler _handler = new() { AllowAutoRedirect = false };
    private long _offset;

    public void Dispose() => _handler.Dispose();

    [Fact]
    public async Task Calls_recorded_from_etcd_are_answered_alike()
    {
        using var http = new HttpClient(_handler, disposeHandler: false) { Timeout = ServiceHost.Patience };
        var different = new List<string>();
        foreach (var line in await File.ReadAllLinesAsync(
            Path.Combine(Repository.Root, "tests", "Kv.Gateway.Tests", "Protocols", "V2", "etcd-3.5-calls.jsonl")))
        {
            var call = JsonNode.Parse(line)!;
            var (status, index, body) = await SendAsync(http, call);
            if ((int)call["n"]! == 1)
            {
                _offset = long.Parse(index!) - long.Parse((string)call["index"]!);
            }

            var isAlike = status == (int)call["status"]!
                && (call["index"] is not { } told || (string)told! == "0" ? index is null or "0" : index == $"{long.Parse((string)told!) + _offset}")
                && (call["json"] is { } json
                    ? IsAlike(json, JsonNode.Parse(body))
                    : call["text"] is not { } text || ((string)text!).Replace("$endpoint", node.Endpoint, StringComparison.Ordinal) == body);
            if (!isAlike)
            {
                different.Add($"{call["n"]} {call["case"]}: {status}, index {index}, {body.Trim()} and not {line}");
            }
        }

        Assert.True(different.Count == 0, $"indexes are {_offset} higher here\n{string.Join('\n', different)}");
    }

    private async Task<(int Status, string? Index, string Body)> SendAsync(HttpClient http, JsonNode call)
    {
        var path = WaitIndex.Replace((string)call["path"]!, found => $"waitIndex={long.Parse(found.Groups[1].Value) + _offset}");
        using var request = new HttpRequestMessage(
            new HttpMethod((string)call["method"]!),
            new Uri($"http://{node.Endpoint}{path}", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }));
        if (call["body"] is { } body)
        {
            request.Content = new StringContent((string)body!, Encoding.UTF8, "application/x-www-form-urlencoded");
        }

        using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        foreach (var then in call["then"]?.AsArray() ?? [])
        {
            await SendAsync(http, then!);                      // the headers say that the wait has begun
        }

        return (
            (int)response.StatusCode, response.Headers.TryGetValues("X-Etcd-Index", out var index) ? index.Single() : null,
            await response.Content.ReadAsStringAsync());
    }

    private bool IsAlike(JsonNode? expected, JsonNode? actual) => (expected, actual) switch
    {
        (JsonObject told, JsonObject got) => told.Count == got.Count && told.All(field => field.Key switch
        {
            "modifiedIndex" or "createdIndex" or "index" =>
                (long)field.Value! is 0 ? (long)got[field.Key]! == 0 : (long)got[field.Key]! == (long)field.Value! + _offset,
            "expiration" => got["expiration"] is not null,
            "ttl" => (long)got["ttl"]! is var left && left <= (long)field.Value! && left > 0,
            "cause" or "key" =>
                Number.Replace(
                    (string)field.Value!,
                    found => long.Parse(found.Value) is > 10 and var at ? (at + _offset).ToString($"d{found.Length}") : found.Value) == (string?)got[field.Key]
                    || JsonNode.DeepEquals(field.Value, got[field.Key]),
            _ => IsAlike(field.Value, got[field.Key]),
        }),
        (JsonArray told, JsonArray got) => told.Count == got.Count && told.OrderBy(static one => (string)one!["key"]!, StringComparer.Ordinal)
            .Zip(got.OrderBy(static one => (string)one!["key"]!, StringComparer.Ordinal)).All(pair => IsAlike(pair.First, pair.Second)),
        _ => JsonNode.DeepEquals(expected, actual),
    };

    [GeneratedRegex(@"waitIndex=(\d+)")]
    private static partial Regex WaitIndex { get; }

    [GeneratedRegex(@"\d+")]
    private static partial Regex Number { get; }
}
