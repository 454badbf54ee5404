using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Gateway.Tests.Services;
using Xunit;

namespace Kv.Gateway.Tests.Json;

/// <summary>Replays 193 calls recorded from etcd 3.5.30's JSON API in order, and compares the responses.</summary>
/// <remarks>
/// <c>etcd-3.5-calls.jsonl</c> has one call per line. Besides the request, <c>then</c> is sent while the stream is open, and <c>save</c> keeps part
/// of the response for later requests. In responses, <c>$any</c> matches anything and <c>$member</c> must be the same everywhere. For streams,
/// <c>ended</c> says whether the response ends by itself.
/// </remarks>
public sealed partial class RecordedCallsTests(RecordedCallsTests.Host node) : IClassFixture<RecordedCallsTests.Host>, IDisposable
{
    /// <summary>A node with etcd's default for <c>--cors</c>, whose leases do not expire. The calls expect to find one of 2 s.</summary>
    public sealed class Host : NodeHost
    {
        public Host()
            : base("", "--cors=*") => Clock = new ManualTimestamps();
    }

    /// <summary>Time without data after which a stream counts as silent. On a slow machine this proves less, but fails no test.</summary>
    private static readonly TimeSpan _silence = TimeSpan.FromMilliseconds(300);

    /// <summary>Fields that this service returns as etcd 3.6 does but 3.5 did not, and the fields that older error formats add.</summary>
    private static readonly HashSet<string> _later = ["storageVersion", "kvactorsVersion", "dbSizeQuota", "downgradeInfo", "hash_revision"],
        _olderError = ["error", "grpc_code", "http_code", "http_status"];

    /// <summary>Calls whose response differs, deliberately or because the feature is still missing.</summary>
    private static readonly Dictionary<int, (string Reason, string Answer)> _otherwise = new()
    {
        [35] = ("etcd 3.6 refuses orders that do not exist", """{"status":400,"json":[{"code":3,"message":"etcdserver: invalid sort option"}]}"""),
        [121] = ("etcd says nothing to bad JSON in a stream", """{"status":400,"json":[{"error":{"code":3,"message":"$any"}}],"ended":true}"""),
        [132] = ("etcd says nothing to bad JSON in a stream", """{"status":400,"json":[{"error":{"code":3,"message":"$any"}}],"ended":true}"""),
        [133] = ("etcd says nothing to bad JSON in a stream, which here ends it", """{"status":"$any","ended":true}"""),
        [151] = (
            "the database is longer than a piece, and 3.6 tells its version",
            """{"status":200,"json":[{"result":{"remaining_bytes":"$any","blob":"$any","version":"3.6.0"}}],"ended":false}"""),
        [184] = ("a token may have Bearer before it since 3.5.32", """{"status":200,"json":["$any"]}"""),
        [191] = (
            "etcd 3.6 has the same text here as everywhere",
            """{"status":400,"json":[{"error":{"code":3,"message":"etcdserver: user name is empty"}}],"ended":true}"""),
    };

    private readonly SocketsHttpHandler _handler = new() { AllowAutoRedirect = false, PooledConnectionLifetime = TimeSpan.Zero };
    private readonly Dictionary<string, string> _known = [];

    public void Dispose() => _handler.Dispose();

    [Fact]
    public async Task Calls_recorded_from_etcd_are_answered_alike()
    {
        using var http = new HttpClient(_handler) { BaseAddress = new Uri($"http://{node.Endpoint}"), Timeout = ServiceHost.Patience };
        var different = new List<string>();
        foreach (var line in await File.ReadAllLinesAsync(
            Path.Combine(Repository.Root, "tests", "Kv.Gateway.Tests", "Protocols", "Etcd", "Json", "etcd-3.5-calls.jsonl")))
        {
            var call = JsonNode.Parse(line.Replace("\"name\": \"n1\"", "\"name\": \"default\"", StringComparison.Ordinal))!;
            var number = (int)call["n"]!;
            var expected = _otherwise.TryGetValue(number, out var other) ? JsonNode.Parse(other.Answer)! : call["response"]!;
            var answer = await SendAsync(http, call["request"]!, expected);
            if (expected.AsObject().FirstOrDefault(part => part.Key is not "note" && !IsAlike(part.Value, answer[part.Key])) is { Key: { } key })
            {
                different.Add(
                    $"{number} {call["group"]}, {call["case"]}: {key} is {Shorten(answer[key]?.ToJsonString())} and not {expected[key]?.ToJsonString()}");
            }
        }

        Assert.True(different.Count == 0, string.Join('\n', different));
    }

    private async Task<JsonObject> SendAsync(HttpClient http, JsonNode request, JsonNode expected)
    {
        using var message = Message(http.BaseAddress!, request);
        var sent = http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead);
        if (expected["status"] is null)
        {
            using var unanswered = new CancellationTokenSource(_silence);
            return await Task.WhenAny(sent, Task.Delay(Timeout.Infinite, unanswered.Token)) == sent
                ? new JsonObject { ["status"] = (int)(await sent).StatusCode }
                : new JsonObject { ["status"] = null };
        }

        using var response = await sent;
        var answer = new JsonObject
        {
            ["status"] = (int)response.StatusCode,
            ["content_type"] = response.Content.Headers.ContentType?.ToString(),
            ["location"] = response.Headers.Location?.ToString(),
            ["www-authenticate"] = response.Headers.TryGetValues("WWW-Authenticate", out var why) ? string.Join(',', why) : null,
        };
        using var body = new StreamReader(await response.Content.ReadAsStreamAsync());
        if (expected["ended"] is null)
        {
            var text = await body.ReadToEndAsync();
            Save(request["save"], text);
            answer["text"] = text;
            answer["json"] = expected["json"] is null
                ? null
                : new JsonArray([.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonNode.Parse(line))]);
            return answer;
        }

        var lines = new JsonArray();
        for (var i = 0; i < (expected["json"]?.AsArray().Count ?? 0) && await body.ReadLineAsync().WaitAsync(ServiceHost.Patience) is { } line; i++)
        {
            lines.Add(JsonNode.Parse(line));
            foreach (var then in i == 0 ? request["then"]?.AsArray() ?? [] : [])
            {
                await SendAsync(http, then!, new JsonObject { ["status"] = 200 });
            }
        }

        answer["json"] = expected["json"] is null ? null : lines;
        answer["ended"] = await EndsAsync(body, isExpected: (bool)expected["ended"]!);
        return answer;
    }

    private HttpRequestMessage Message(Uri server, JsonNode request)
    {
        var text = Known.Replace(request["body"]?.ToString() ?? "", name => _known.GetValueOrDefault(name.Groups[1].Value, name.Value))
            .Replace("<2400000 characters of QUFB>", string.Concat(Enumerable.Repeat("QUFB", 600_000)), StringComparison.Ordinal);
        var message = new HttpRequestMessage(new HttpMethod(request["method"]?.ToString() ?? "POST"), new Uri(
            $"{server.GetLeftPart(UriPartial.Authority)}{request["path"]}", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }));
        if (request["body"] is not null || request["body_base64"] is not null)
        {
            message.Content = new ByteArrayContent(
                request["body_base64"] is { } bytes ? Convert.FromBase64String(bytes.ToString()) : Encoding.UTF8.GetBytes(text));
        }

        foreach (var (name, value) in request["headers"]?.AsObject() ?? [])
        {
            var told = Known.Replace(value!.ToString(), known => _known.GetValueOrDefault(known.Groups[1].Value, known.Value));
            Assert.True(message.Headers.TryAddWithoutValidation(name, told) || message.Content!.Headers.TryAddWithoutValidation(name, told), name);
        }

        return message;
    }

    private void Save(JsonNode? save, string text)
    {
        foreach (var (name, pattern) in save?.AsObject() ?? [])
        {
            _known[name] = Regex.Match(text, pattern!.ToString()).Groups[1].Value;
        }
    }

    /// <summary>Whether the response ends. A response that should stay open must be silent or continue.</summary>
    private static async Task<bool> EndsAsync(StreamReader body, bool isExpected)
    {
        if (isExpected)
        {
            await body.ReadToEndAsync().WaitAsync(ServiceHost.Patience);
            return true;
        }

        using var waiting = new CancellationTokenSource();
        var next = body.ReadLineAsync();
        await Task.WhenAny(next, Task.Delay(_silence, waiting.Token));
        await waiting.CancelAsync();
        return next.IsCompletedSuccessfully && await next is null;
    }

    private bool IsAlike(JsonNode? expected, JsonNode? actual)
    {
        switch (expected, actual)
        {
            case (JsonObject told, JsonObject got):
                var extra = got.Select(static field => field.Key).Except(told.Select(static field => field.Key)).ToList();
                return extra.All(name => _later.Contains(name) || (told.ContainsKey("code") && _olderError.Contains(name)))
                    && told.All(field => field.Key == "TTL" ? IsLeft(field.Value, got["TTL"]) : IsAlike(field.Value, got[field.Key]));
            case (JsonArray told, JsonArray got):
                return told.Count == got.Count && told.Zip(got).All(pair => IsAlike(pair.First, pair.Second));
            case (JsonValue, not null) when expected.ToString() == "$any":
                return true;
            case (JsonValue, JsonValue) when expected.ToString() is ['$', .. var name]:
                return _known.TryAdd(name, actual.ToString()) || _known[name] == actual.ToString();
            default:
                return JsonNode.DeepEquals(expected, actual);
        }
    }

    private static string? Shorten(string? text) => text is { Length: > 500 } ? text[..500] : text;

    /// <summary>The remaining TTL of a lease is lower in a slow test.</summary>
    private static bool IsLeft(JsonNode? expected, JsonNode? actual) =>
        JsonNode.DeepEquals(expected, actual) || (expected?.ToString() == "59" && int.TryParse(actual?.ToString(), out var seconds) && seconds is > 0 and < 59);

    [GeneratedRegex(@"\$(\w+)")]
    private static partial Regex Known { get; }
}
