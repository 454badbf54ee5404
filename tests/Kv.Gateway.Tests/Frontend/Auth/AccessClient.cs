using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using DnsClient;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Gateway.Peers;
using Kv.Gateway.Tests.Services;
using Kv.Gateway.Tests.ZooKeeper;

namespace Kv.Gateway.Tests.Auth;

internal enum Verdict
{
    Served,

    /// <summary>With an error about credentials, permissions or browsers.</summary>
    Refused,

    /// <summary>The connection was closed without an answer.</summary>
    Closed,

    /// <summary>With any other error.</summary>
    Failed,
}

/// <param name="Text">The error and the body, with one character for each byte.</param>
internal sealed record Answer(Verdict Verdict, string Text);

/// <param name="User">Null for no credential.</param>
/// <param name="Origin">The page for which a browser sends the request.</param>
/// <param name="Host">Replaces the host name.</param>
internal sealed record Caller(string? User, string? Origin = null, string? Host = null)
{
    public static Caller Root { get; } = new("root");
}

/// <summary>Sends a request in each protocol to an <see cref="AccessHost"/>, with the caller's credential in that protocol's form.</summary>
internal sealed partial class AccessClient(AccessHost host) : IDisposable
{
    private readonly Dictionary<string, HttpClient> _http = [];
    private readonly Dictionary<string, (string Cert, string Key)> _certificates = [];

    /// <param name="line"><c>METHOD TARGET BODY</c>.</param>
    /// <param name="isStream">Whether only the first line of the answer is read.</param>
    public async Task<Answer> HttpAsync(Caller caller, Uri listener, string line, bool isStream = false)
    {
        var parts = line.Split(' ', 3);
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), new Uri(listener, parts[1]));
        request.Content = parts.Length > 2 ? new StringContent(parts[2], new MediaTypeHeaderValue("application/json")) : null;
        if (parts[1].StartsWith("/ui/", StringComparison.Ordinal))
        {
            request.Headers.Add("kv-page", "1");
        }

        return await SendAsync(caller, request, async response =>
        {
            using var body = new StreamReader(await response.Content.ReadAsStreamAsync(), Encoding.Latin1);
            var text = isStream ? await body.ReadLineAsync() ?? "" : await body.ReadToEndAsync();
            var hasError = !response.IsSuccessStatusCode || (isStream && StreamError.IsMatch(text));
            return Judge(response.StatusCode, hasError, text);
        });
    }

    /// <summary>Makes a call, and reads its first message or else its status.</summary>
    public async Task<Answer> GrpcAsync(Caller caller, MethodDescriptor method, string json)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(host.Url.Grpc, $"/{method.Service.FullName}/{method.Name}"))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(ServiceHost.Frame(method.InputType.Parser.ParseJson(json).ToByteArray())),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        return await SendAsync(caller, request, async response =>
        {
            var message = response.IsSuccessStatusCode ? await ReadMessageAsync(response) : await response.Content.ReadAsStringAsync();
            var errors = response.Headers.Concat(response.TrailingHeaders).Where(static header => header.Key == "grpc-message");
            var text = message + Uri.UnescapeDataString(string.Concat(errors.SelectMany(static header => header.Value)));
            var hasError = message is null || !response.IsSuccessStatusCode || (method.IsServerStreaming && StreamError.IsMatch(text));
            return Judge(response.StatusCode, hasError, text);
        });
    }

    /// <summary>Asks for a stream at the peer URL, with a key that the member does not know.</summary>
    public async Task<Answer> StreamAsync(Caller caller, PeerStreamKind kind)
    {
        var status = host.Node.Status;
        var head = new PeerStreamHead(kind, status.Cluster, From: new NodeId(99), status.Self)
        {
            Lineage = status.Lineage.Id,
            LineageBasis = status.Lineage.Basis,
        };
        using var key = PeerKey.Create();
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(host.Url.Peer, PeerApplication.PathOf(kind)));
        PeerApplication.Write(request.Headers, head);
        KeyHandshake.Begin(request, key, host.Fill("$peer"));
        return await SendAsync(caller, request, static async response =>
        {
            var isOpen = response.StatusCode == HttpStatusCode.SwitchingProtocols;
            return Judge(response.StatusCode, hasError: !isOpen, isOpen ? "" : await response.Content.ReadAsStringAsync());
        });
    }

    /// <summary>Sends one request in a new session.</summary>
    /// <param name="fields">See <see cref="AccessTable.OpCodes"/>.</param>
    public Task<Answer> ZooKeeperAsync(Caller caller, string opCode, string fields) => OnZooKeeperPortAsync(caller, async stream =>
    {
        using var client = new TreeClient(stream);
        await client.OpenSessionAsync();
        if (caller.User is { } user && host.Proof != Proof.Certificate)
        {
            await LogInAsync(client, user);
        }

        var type = Enum.Parse<OpCode>(opCode);
        var (error, body) = await client.AskAsync(type, writer => Write(writer, fields));
        if (error == ZooError.None && type is OpCode.Multi or OpCode.MultiRead)
        {
            (_, _, error) = (body.ReadInt(), body.ReadBool(), (ZooError)body.ReadInt());
        }

        var verdict = error switch
        {
            ZooError.None => Verdict.Served,
            ZooError.NoAuth or ZooError.AuthenticationRequired => Verdict.Refused,
            _ => Verdict.Failed,
        };
        return new Answer(verdict, $"{error} {Encoding.Latin1.GetString(body.Rest.Span)}");
    });

    public Task<Answer> WordAsync(Caller caller, string word) => OnZooKeeperPortAsync(caller, async stream =>
    {
        await stream.WriteAsync(Encoding.ASCII.GetBytes(word));
        using var reader = new StreamReader(stream);
        return await reader.ReadToEndAsync() switch
        {
            "" => new Answer(Verdict.Closed, ""),
            var text when text.Contains("needs the client certificate", StringComparison.Ordinal) => new Answer(Verdict.Refused, text),
            var text => new Answer(text.Contains("is not executed", StringComparison.Ordinal) ? Verdict.Failed : Verdict.Served, text),
        };
    });

    public async Task<Answer> DnsAsync(string name, bool usesTcp)
    {
        var options = new LookupClientOptions(IPEndPoint.Parse(host.Url.Dns.Authority)) { UseTcpOnly = usesTcp, Timeout = ServiceHost.Patience };
        var response = await new LookupClient(options).QueryAsync(name, name[0] == '_' ? QueryType.SRV : QueryType.A);
        var text = $"{response.Header.ResponseCode} {string.Join(' ', response.AllRecords)}";
        if (response.Answers.Count > 0)
        {
            return new Answer(Verdict.Served, text);
        }

        return new Answer(response.Header.ResponseCode == DnsHeaderResponseCode.Refused ? Verdict.Refused : Verdict.Failed, text);
    }

    public void Dispose()
    {
        foreach (var client in _http.Values)
        {
            client.Dispose();
        }
    }

    private static Answer Judge(HttpStatusCode status, bool hasError, string text)
    {
        if (!hasError)
        {
            return new Answer(Verdict.Served, text);
        }

        var isRefusal = status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden or HttpStatusCode.MisdirectedRequest || Denial.IsMatch(text);
        return new Answer(isRefusal ? Verdict.Refused : Verdict.Failed, $"{(int)status} {text}");
    }

    private static async Task<string?> ReadMessageAsync(HttpResponseMessage response)
    {
        var stream = await response.Content.ReadAsStreamAsync();
        var prefix = new byte[5];
        if (await stream.ReadAtLeastAsync(prefix, prefix.Length, throwOnEndOfStream: false) == 0)
        {
            return null;
        }

        var message = new byte[BinaryPrimitives.ReadInt32BigEndian(prefix.AsSpan(1))];
        await stream.ReadExactlyAsync(message);
        return Encoding.Latin1.GetString(message);
    }

    private static void Write(JuteWriter body, string fields)
    {
        foreach (var field in fields.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (int.TryParse(field, CultureInfo.InvariantCulture, out var number))
            {
                body.WriteInt(number);
            }
            else if (field is "T" or "F")
            {
                body.WriteBool(field == "T");
            }
            else if (field == "L")
            {
                body.WriteLong(0);
            }
            else
            {
                body.WriteString(field);
            }
        }
    }

    /// <summary>Logs in with SASL DIGEST-MD5 (RFC 2831).</summary>
    [SuppressMessage("Security", "CA5351", Justification = "The mechanism prescribes MD5.")]
    private static async Task LogInAsync(TreeClient client, string user)
    {
        var (_, challenge) = await client.AskAsync(OpCode.Sasl, static body => body.WriteInt(0));
        var nonce = challenge.ReadString().Split("nonce=\"")[1].Split('"')[0];
        var key = Hex([.. MD5.HashData(Encoding.UTF8.GetBytes($"{user}::{user}")), .. Encoding.UTF8.GetBytes($":{nonce}:c")]);
        var proof = Hex(Encoding.UTF8.GetBytes($"{key}:{nonce}:00000001:c:auth:{Hex([.. "AUTHENTICATE:"u8])}"));
        await client.AskAsync(OpCode.Sasl, body => body.WriteString($"username={user},nonce={nonce},nc=00000001,cnonce=c,response={proof}"));

        static string Hex(byte[] bytes) => Convert.ToHexStringLower(MD5.HashData(bytes));
    }

    private async Task<Answer> SendAsync(Caller caller, HttpRequestMessage request, Func<HttpResponseMessage, Task<Answer>> read)
    {
        await SignAsync(caller, request);
        if (!_http.TryGetValue(caller.User ?? "", out var client))
        {
            client = _http[caller.User ?? ""] = new HttpClient(new SocketsHttpHandler { SslOptions = TlsOf(caller), AllowAutoRedirect = false });
        }

        try
        {
            using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead).WaitAsync(ServiceHost.Patience);
            return await read(response).WaitAsync(ServiceHost.Patience);
        }
        catch (HttpRequestException closed)
        {
            return new Answer(Verdict.Closed, closed.Message);
        }
    }

    private async Task SignAsync(Caller caller, HttpRequestMessage request)
    {
        request.Headers.Host = caller.Host;
        if (caller.Origin is { } origin)
        {
            request.Headers.Add("Origin", origin);
        }

        var (url, user) = (request.RequestUri!, caller.User);
        if (user is null || url.Scheme == Uri.UriSchemeHttps)
        {
            return;
        }

        if (url.Port == host.Url.Peer.Port)
        {
            request.Headers.Authorization = new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{user}")));
        }
        else if (await host.TokenOfAsync(user) is { } token)
        {
            request.Headers.TryAddWithoutValidation(url.Port == host.Url.Consul.Port ? "X-Consul-Token" : "Authorization", token);
        }
    }

    private async Task<Answer> OnZooKeeperPortAsync(Caller caller, Func<Stream, Task<Answer>> talk)
    {
        using var socket = new TcpClient { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, host.Url.ZooKeeper.Port);
        try
        {
            if (host.Proof != Proof.Certificate)
            {
                return await talk(socket.GetStream()).WaitAsync(ServiceHost.Patience);
            }

            await using var tls = new SslStream(socket.GetStream());
            var options = TlsOf(caller);
            options.TargetHost = host.Url.ZooKeeper.Host;
            await tls.AuthenticateAsClientAsync(options);
            return await talk(tls).WaitAsync(ServiceHost.Patience);
        }
        catch (Exception closed) when (closed is IOException or AuthenticationException)
        {
            return new Answer(Verdict.Closed, closed.Message);
        }
    }

    private SslClientAuthenticationOptions TlsOf(Caller caller)
    {
        if (caller.User is not { } user || host.Proof != Proof.Certificate)
        {
            return host.Certificates.ForClient(null);
        }

        if (!_certificates.TryGetValue(user, out var files))
        {
            files = _certificates[user] = host.Certificates.Make(user);
        }

        return host.Certificates.ForClient(files);
    }

    [GeneratedRegex("permission denied|user name is empty|invalid auth token|revision of auth store is old|has no credential", RegexOptions.IgnoreCase)]
    private static partial Regex Denial { get; }

    /// <summary>A stream's status is 200, so its first message has the error.</summary>
    [GeneratedRegex("^{\"error\"|etcdserver: ")]
    private static partial Regex StreamError { get; }
}
