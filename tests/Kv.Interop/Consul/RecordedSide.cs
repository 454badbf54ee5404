using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Kv.Interop.Consul;

/// <summary>
/// One of the two servers in a comparison. Values that necessarily differ are normalized: the n-th session becomes <c>session n</c>, and the n-th
/// index <c>index n</c>.
/// </summary>
/// <remarks>
/// Consul 1.7.3 reports a new index for keys that a transaction left unchanged, so the indexes of entries without a value are omitted. In a call,
/// <c>$1</c> is the first session, and <c>#a</c> is the last index seen for the key <c>a</c>.
/// </remarks>
/// <param name="address">The server.</param>
/// <param name="tellsIndexes">
/// Whether indexes are numbered. Services are written in different steps here, so for them only the presence of an index is compared.
/// </param>
internal sealed partial class RecordedSide(Uri address, bool tellsIndexes = true) : IDisposable
{
    private static readonly string[] _headers = ["Content-Type", "Allow", "Location", "X-Consul-KnownLeader", "X-Consul-LastContact"];

    private readonly HttpClient _http = new(new HttpClientHandler { AllowAutoRedirect = false }) { Timeout = TimeSpan.FromSeconds(30) };
    private readonly Dictionary<string, string> _names = new(StringComparer.Ordinal);
    private readonly List<string> _sessions = [];
    private readonly Dictionary<string, string> _indexes = new(StringComparer.Ordinal);

    /// <summary>Sends a call, <c>METHOD PATH BODY</c>, and returns the normalized answer.</summary>
    public async Task<string> SendAsync(string call)
    {
        var parts = Fill(call).Split(' ', 3);
        using var request = new HttpRequestMessage(
            new HttpMethod(parts[0]),
            new Uri(address.AbsoluteUri.TrimEnd('/') + parts[1], new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }));
        if (parts.Length > 2)
        {
            request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(parts[2]));
        }

        using var response = await _http.SendAsync(request);
        var answer = new StringBuilder().Append(CultureInfo.InvariantCulture, $"{(int)response.StatusCode}\n");
        foreach (var name in _headers)
        {
            if (response.Headers.TryGetValues(name, out var values) || response.Content.Headers.TryGetValues(name, out values))
            {
                answer.Append(CultureInfo.InvariantCulture, $"{name}: {string.Join(',', values)}\n");
            }
        }

        answer.Append(response.Headers.Contains("X-Consul-Index") ? "with an index\n" : "");
        return answer.Append(Named(await response.Content.ReadAsStringAsync())).ToString();
    }

    public void Dispose() => _http.Dispose();

    private string Fill(string call) => IndexOf.Replace(
        SessionOf.Replace(
            call, match =>
                _sessions.ElementAtOrDefault(int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture) - 1) ?? "adf4238a-882b-9ddc-4a9d-5b6758e4159e"),
        match => _indexes.GetValueOrDefault(match.Groups[1].Value, "1"));

    private string Named(string body)
    {
        if (body.Length > 0 && body[0] is '{' or '[' && JsonNode.Parse(body) is { } json)
        {
            Remember(json);
            body = json.ToJsonString();
        }

        body = Id.Replace(body, match =>
        {
            if (!_sessions.Contains(match.Value))
            {
                _sessions.Add(match.Value);
            }

            return $"session {_sessions.IndexOf(match.Value) + 1}";
        });
        return IndexIn.Replace(body, match => match.Groups[1].Value + NameOf(match.Groups[2].Value)).TrimEnd();
    }

    private string NameOf(string index)
    {
        if (!tellsIndexes)
        {
            return index == "0" ? "no index" : "an index";
        }

        if (!_names.TryGetValue(index, out var name))
        {
            _names[index] = name = $"index {_names.Count + 1}";
        }

        return name;
    }

    private void Remember(JsonNode json)
    {
        if (json is JsonArray list)
        {
            foreach (var item in list)
            {
                if (item is not null)
                {
                    Remember(item);
                }
            }
        }
        else if (json is JsonObject item)
        {
            if (item["KV"] is JsonObject written && written["Value"] is null)
            {
                written.Remove("ModifyIndex");
            }

            if (item["Key"] is { } key && item["ModifyIndex"] is { } index)
            {
                _indexes[key.GetValue<string>()] = index.ToJsonString();
            }

            foreach (var (_, value) in item)
            {
                if (value is { } inner && inner.GetValueKind() is JsonValueKind.Array or JsonValueKind.Object)
                {
                    Remember(inner);
                }
            }
        }
    }

    [GeneratedRegex(@"\$(\d)")]
    private static partial Regex SessionOf { get; }

    [GeneratedRegex(@"#([\w/]+)")]
    private static partial Regex IndexOf { get; }

    [GeneratedRegex("[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}")]
    private static partial Regex Id { get; }

    [GeneratedRegex("""("(?:Create|Modify)Index":|modify index )(\d+)""")]
    private static partial Regex IndexIn { get; }
}
