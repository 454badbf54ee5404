using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Testing.History;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Clients that read and write a few keys through ready pods. Their history must be linearizable and contain every acknowledged write.</summary>
internal sealed class JudgedClients : IAsyncDisposable
{
    private const int Workers = 4, Keys = 6;
    private static readonly TimeSpan _pace = TimeSpan.FromMilliseconds(20), _patience = TimeSpan.FromSeconds(3);
    private static readonly JsonFormatter _formatter = new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));
    private static readonly JsonParser _parser = new(JsonParser.Settings.Default.WithIgnoreUnknownFields(true));

    private readonly KubeNodes _nodes;
    private readonly string _password;
    private readonly ConcurrentDictionary<string, string> _tokens = new();       // by the pod's address
    private readonly HistoryRecorder _history = new(TimeProvider.System);
    private readonly HttpClient _http = new() { Timeout = _patience };
    private readonly CancellationTokenSource _over = new();
    private KvState? _initial;
    private Task _working = Task.CompletedTask;

    private JudgedClients(KubeNodes nodes, string password) => (_nodes, _password) = (nodes, password);

    /// <summary>Starts the clients, which log in as root. No other client may write to the store.</summary>
    public static async Task<JudgedClients> StartAsync(KubeNodes nodes, string password)
    {
        var clients = new JudgedClients(nodes, password);
        using var http = new HttpClient();
        var everything = KvWire.ToMessage(new KvRequest.Range("\0", "\0"));
        var all = KvWire.From(await clients.AskAsync<RangeResponse>(http, nodes.Ready("default").Values.First(), "range", everything));
        clients._initial = KvState.At(all.Revision, all.Kvs);
        clients._working = Task.WhenAll(Enumerable.Range(1, Workers).Select(worker => Task.Run(() => clients.WorkAsync($"c{worker}", new Random(worker)))));
        return clients;
    }

    /// <summary>Stops the clients and checks their history.</summary>
    /// <returns>Number of requests that were answered.</returns>
    public async Task<int> JudgeAsync()
    {
        await _over.CancelAsync();
        await _working;
        var operations = _history.Operations();
        var result = new RunHistory { Operations = operations, Initial = _initial! }.Check();
        Assert.True(result.Ok, result.ToString());
        return operations.Count(static operation => operation.Fate == Fate.Answered);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _over.CancelAsync();
        await _working;
        _http.Dispose();
        _over.Dispose();
    }

    private async Task WorkAsync(string name, Random random)
    {
        var seen = new Dictionary<string, long>();
        for (var i = 0; !_over.IsCancellationRequested; i++)
        {
            var (ready, key) = (_nodes.Ready("default").Values.ToList(), $"k{random.Next(Keys)}");
            var answered = false;
            if (ready.Count > 0)
            {
                KvRequest request = random.Next(3) switch
                {
                    0 => new KvRequest.Put(key, $"{name}-{i}"),
                    1 => new KvRequest.Range(key),
                    _ => new KvRequest.Txn(
                        [new KvCompare(key, CompareOf.Mod, seen.GetValueOrDefault(key))], [new KvRequest.Put(key, $"{name}-{i}")], [new KvRequest.Range(key)]),
                };
                answered = await DoAsync(name, request, ready[random.Next(ready.Count)], seen);
            }

            // Wait longer after a failure: further writes with an unknown outcome add no information.
            await Task.WhenAny(Task.Delay(answered ? _pace : 10 * _pace), Task.Delay(Timeout.Infinite, _over.Token));
        }
    }

    private async Task<bool> DoAsync(string name, KvRequest request, string address, Dictionary<string, long> seen)
    {
        var pending = _history.Begin(name, request, $"{name}@{address}");
        try
        {
            KvAnswer answer = request switch
            {
                KvRequest.Range range => KvWire.From(await AskAsync<RangeResponse>(_http, address, "range", KvWire.ToMessage(range))),
                KvRequest.Put put => KvWire.From(await AskAsync<PutResponse>(_http, address, "put", KvWire.ToMessage(put))),
                KvRequest.Txn txn => KvWire.From(await AskAsync<TxnResponse>(_http, address, "txn", KvWire.ToMessage(txn))),
                _ => throw new ArgumentOutOfRangeException(nameof(request)),
            };
            pending.Answered(answer);
            foreach (var shown in answer.Shown)
            {
                seen[shown.Key] = shown.ModRevision;
            }

            return true;
        }
        catch (HttpRequestException refused) when (refused.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
        {
            pending.Failed(refused.Message);
        }
        catch (Exception unclear) when (unclear is HttpRequestException or SocketException or TaskCanceledException)
        {
            pending.Unknown(unclear.Message);
        }

        return false;
    }

    private async Task<T> AskAsync<T>(HttpClient http, string address, string call, IMessage request)
        where T : IMessage, new()
    {
        if (!_tokens.TryGetValue(address, out var token))
        {
            var login = new AuthenticateRequest { Name = "root", Password = _password };
            token = (await PostAsync<AuthenticateResponse>(http, address, "auth/authenticate", login, token: "")).Token;
            _tokens[address] = token;
        }

        try
        {
            return await PostAsync<T>(http, address, $"kv/{call}", request, token);
        }
        catch (HttpRequestException refused) when (refused.StatusCode == HttpStatusCode.Unauthorized)
        {
            _tokens.TryRemove(address, out _);
            throw;
        }
    }

    private static async Task<T> PostAsync<T>(HttpClient http, string address, string path, IMessage request, string token)
        where T : IMessage, new()
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, $"http://{address}:2379/v3/{path}");
        message.Content = new StringContent(_formatter.Format(request), Encoding.UTF8, "application/json");
        message.Headers.TryAddWithoutValidation("Authorization", token);
        using var answer = await http.SendAsync(message);
        answer.EnsureSuccessStatusCode();
        return _parser.Parse<T>(await answer.Content.ReadAsStringAsync());
    }
}
