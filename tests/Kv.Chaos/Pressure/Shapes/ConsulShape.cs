using System.IO.Pipelines;
using System.Text.Json;
using Kv.Chaos.Pressure.Store;
using Kv.Testing;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>Calls Consul's API for keys, sessions or the catalog.</summary>
internal sealed class ConsulShape(Crowd crowd, Source<ConsulShape.Request> source, bool hasLength)
    : HttpShape(crowd, $"Consul {source}{(hasLength ? "" : ", chunked")}")
{
    private const int MaxBodyBytes = 500_000, MaxKeyBytes = 4000;

    public static ConsulShape Draw(Random random, StorePlan store)
    {
        var draw = random.OneOf<Func<Random, StorePlan, Source<Request>>>(Get, List, List, Put, Put, Txn, Delete, Register, Register, Query, Session);
        var source = draw(random, store);
        var bytes = source.Next(Call.Sample()).Body?.Length ?? 0;
        return new ConsulShape(Crowd.Draw(random, bytes), source, hasLength: bytes == 0 || random.Chance(0.7));
    }

    protected override HttpRequestMessage CreateRequest(PressureMember member, Call call, CancellationToken cancellation)
    {
        var request = source.Next(call);
        var body = request.Body is { } bytes ? new Body(bytes, Crowd.Manner, isOpen: false, hasLength, cancellation) : null;
        return new HttpRequestMessage(request.Method, $"{member.ConsulUrl}/v1/{request.Path}") { Content = body };
    }

    protected override async Task<string> ReadAsync(HttpResponseMessage response, PipeReader body, Load load, CancellationToken cancellation)
    {
        await new JsonScanner(load.Evidence).ScanAsync(body, cancellation);
        return Ok;
    }

    private static string NameOf(string key) => key[Keys.ConsulPrefix.Length..];

    private static Request PutJson(string path, object body) => new(HttpMethod.Put, path, JsonSerializer.SerializeToUtf8Bytes(body));

    /// <summary>A blocking query waits for an index that is never reached.</summary>
    private static string DrawOption(Random random) => random.OneOf("", "", "&stale", "&pretty", "&index=999999999&wait=3s");

    private static Source<Request> Get(Random random, StorePlan store)
    {
        var key = Sources.Key(random, store, MaxKeyBytes);
        var option = DrawOption(random);
        return new($"get {key} {option}", call => new Request(HttpMethod.Get, $"kv/{NameOf(key.Next(call))}?{option}"));
    }

    private static Source<Request> List(Random random, StorePlan store)
    {
        var prefix = Sources.Prefix(random, store);
        var options = random.OneOf("recurse", "keys", "keys&separator=0") + DrawOption(random);
        return new($"list {prefix} {options}", call => new Request(HttpMethod.Get, $"kv/{NameOf(prefix.Next(call))}?{options}"));
    }

    private static Source<Request> Delete(Random random, StorePlan store)
    {
        var prefix = Sources.Prefix(random, store);
        return new($"delete {prefix}", call => new Request(HttpMethod.Delete, $"kv/{NameOf(prefix.Next(call))}?recurse"));
    }

    private static Source<Request> Put(Random random, StorePlan store)
    {
        var keys = Sources.Key(random, store, MaxKeyBytes);
        var bytes = Sources.ValueBytes(random, MaxBodyBytes);
        return new($"put {bytes} bytes to {keys}", call =>
        {
            var key = keys.Next(call);
            return new Request(HttpMethod.Put, $"kv/{NameOf(key)}", TestValues.Create(key, bytes, call.Write));
        });
    }

    private static Source<Request> Txn(Random random, StorePlan store)
    {
        var count = random.OneOf(1, 16, 64);
        var verb = random.OneOf("set", "set", "get", "get-tree");
        var keys = verb == "get-tree" ? Sources.Prefix(random, store) : Sources.Key(random, store, MaxKeyBytes);
        var bytes = verb == "set" ? Sources.ValueBytes(random, MaxBodyBytes / 2 / count) : 0;
        return new($"txn {count} × {verb} {keys}, {bytes} bytes", call =>
        {
            var names = Enumerable.Range(0, count).Select(_ => keys.Next(call));
            return PutJson("txn", names.Select(key => new { KV = new { Verb = verb, Key = NameOf(key), Value = TestValues.Create(key, bytes, call.Write) } }));
        });
    }

    private static Source<Request> Register(Random random, StorePlan store)
    {
        var nodes = Sources.Name(random, room: 60);
        string[] tags = [.. Enumerable.Range(0, random.OneOf(0, 10, 5000)).Select(static tag => $"{tag}")];
        return new($"register a service with {tags.Length} tags on {nodes}", call =>
        {
            var service = new { ID = $"s{call.NextNumber()}", Service = "web", Tags = tags };
            return PutJson("catalog/register", new { Node = nodes.Next(call), Address = "127.0.0.1", Service = service });
        });
    }

    private static Source<Request> Query(Random random, StorePlan store)
    {
        var path = $"{random.OneOf("catalog/services", "catalog/nodes", "health/service/web", "session/list")}?{DrawOption(random)}";
        return new(path, _ => new Request(HttpMethod.Get, path));
    }

    private static Source<Request> Session(Random random, StorePlan store)
    {
        var names = Sources.Name(random, MaxBodyBytes);
        return new($"create a session with {names}", call => PutJson("session/create", new { Name = names.Next(call), TTL = "600s" }));
    }

    /// <param name="Path">The part after <c>/v1/</c>.</param>
    internal sealed record Request(HttpMethod Method, string Path, byte[]? Body = null);
}
