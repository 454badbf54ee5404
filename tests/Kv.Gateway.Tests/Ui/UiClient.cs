using System.Buffers.Text;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Grpc.Core;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Ui;

/// <summary>Calls a member as the web UI does.</summary>
internal sealed class UiClient(string endpoint, Metadata? login = null) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false })
    {
        BaseAddress = new Uri($"http://{endpoint}/ui/"),
        Timeout = ServiceHost.Patience,
    };

    /// <summary>Encodes a text for a query string.</summary>
    public static string Q(string text) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(text));

    /// <summary>The text of a key or value in an answer.</summary>
    public static string Text(JsonNode? bytes) => Encoding.UTF8.GetString(Convert.FromBase64String((string)bytes!));

    /// <summary>Returns the response to a query that must succeed.</summary>
    public async Task<JsonNode> GetAsync(string question)
    {
        var (status, answer) = await AskAsync(question);
        Assert.True(status == HttpStatusCode.OK, $"{question}: {status} {answer}");
        return answer!;
    }

    /// <summary>Returns a page of a list. Asks again if the scan, which has a low priority, ran out of time.</summary>
    public Task<JsonNode> GetListAsync(string question) => Eventually.ReturnsAsync(() => GetAsync(question), static list => (bool)list["complete"]!);

    /// <summary>Returns the response to a query, or to a call if there is a body.</summary>
    public async Task<(HttpStatusCode Status, JsonNode? Answer)> AskAsync(string question, string? body = null)
    {
        using var response = await SendAsync(question, static _ => { }, body);
        return (response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync()));
    }

    /// <summary>Sends a request that a test changes.</summary>
    public async Task<HttpResponseMessage> SendAsync(string path, Action<HttpRequestMessage> change, string? body = null)
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, path)
        {
            Content = body is null ? null : new StringContent(body),
        };
        request.Headers.Add("kv-page", "1");
        if (login is not null)
        {
            request.Headers.TryAddWithoutValidation("Authorization", login.GetValue("token"));
        }

        change(request);
        return await _http.SendAsync(request);
    }

    public void Dispose() => _http.Dispose();
}
