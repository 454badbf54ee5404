using System.Text;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Model;
using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul;

/// <summary>Serves <c>/v1/kv</c>: keys with their flags and locks.</summary>
internal sealed class KvEndpoints(ConsulStore store) : IConsulEndpoints
{
    /// <inheritdoc/>
    public void AddTo(ConsulRoutes routes) => routes.Add("/v1/kv/", "GET,PUT,DELETE", AnswerAsync);

    private Task<ConsulAnswer> AnswerAsync(ConsulRequest request)
    {
        var name = request.RestBytes.ToArray();
        if (request.Method == HttpMethods.Get)
        {
            return request.Has("keys") ? ListNamesAsync(request, name) : request.Has("recurse") ? ListAsync(request, name) : GetAsync(request, NotEmpty(name));
        }

        return request.Method == HttpMethods.Put ? PutAsync(request, NotEmpty(name)) : DeleteAsync(request, name);
    }

    private static byte[] NotEmpty(byte[] name) => name.Length > 0 ? name : throw ConsulRefusal.BadRequest("Missing key name");

    private Task<ConsulAnswer> GetAsync(ConsulRequest request, byte[] name)
    {
        var (key, isRaw) = (ConsulKeys.In(ConsulKeys.Kv, name), request.Has("raw"));
        return store.ReadAsync(request, state => state.Access.CanRead(key) ? [KeyRange.One(key)] : throw ConsulRefusal.PermissionDenied(), state =>
        {
            if (!state.Access.CanRead(key))
            {
                throw ConsulRefusal.PermissionDenied();        // the permission was revoked during the wait
            }

            return KvEntry.Find(state.Kv, name) is not { } entry ? ConsulAnswer.NotFound
                : isRaw ? ConsulAnswer.Raw(entry.Value)
                : ConsulAnswer.Json(json =>
                {
                    json.WriteStartArray();
                    entry.WriteTo(json);
                    json.WriteEndArray();
                });
        });
    }

    private Task<ConsulAnswer> ListAsync(ConsulRequest request, byte[] prefix) =>
        store.ReadAsync(request, [KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))], state =>
            KvEntry.ListReadable(state, prefix) is not { Count: > 0 } entries
                ? ConsulAnswer.NotFound
                : ConsulAnswer.Json(json =>
            {
                json.WriteStartArray();
                foreach (var entry in entries)
                {
                    entry.WriteTo(json);
                }

                json.WriteEndArray();
            }));

    /// <summary>Lists key names, each cut off after the next separator. Consul's first clients spelled the parameter <c>seperator</c>.</summary>
    private Task<ConsulAnswer> ListNamesAsync(ConsulRequest request, byte[] prefix)
    {
        var separator = Encoding.UTF8.GetBytes(request["separator"] ?? request["seperator"] ?? "");
        return store.ReadAsync(request, [KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))], state =>
        {
            var names = new List<string>();
            ReadOnlySpan<byte> last = default;
            var readable = state.Access.ReadableIn(KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix)));
            foreach (var value in readable.SelectMany(range => state.Kv.Range(new Actors.Mvcc.RangeQuery(range)).Value!.Kvs.ToArray()))
            {
                var name = ConsulKeys.NameIn(ConsulKeys.Kv, value.Key);
                if (!last.IsEmpty && name.StartsWith(last))
                {
                    continue;
                }

                var end = separator.Length == 0 ? -1 : name[prefix.Length..].IndexOf(separator);
                name = end < 0 ? name : name[..(prefix.Length + end + separator.Length)];
                last = end < 0 ? default : name;
                names.Add(Encoding.UTF8.GetString(name));
            }

            return names.Count == 0 && prefix.Length > 0 ? ConsulAnswer.NotFound : ConsulAnswer.Json(json =>
            {
                json.WriteStartArray();
                names.ForEach(json.WriteStringValue);
                json.WriteEndArray();
            });
        });
    }

    private async Task<ConsulAnswer> PutAsync(ConsulRequest request, byte[] name)
    {
        request.CheckConflicts("cas", "acquire", "release");
        var (flags, index, acquire, release) = (request.Number("flags") ?? 0, request.Number("cas"), request["acquire"], request["release"]);
        var maxBytes = store.Settings.MaxValueBytes;
        var value = await request.ReadBodyAsync(maxBytes, bytes =>
            $"Request body({(bytes is null ? "of unknown length" : $"{bytes} bytes")}) too large, max size: {maxBytes} bytes. See kv.consul.max-value-bytes.")
            .ConfigureAwait(false);
        var verb = index is not null ? KvOperation.Cas : acquire is not null ? KvOperation.Lock : release is not null ? KvOperation.Unlock : KvOperation.Set;
        return await WriteAsync(request, new KvOperation(verb, name, value, flags, index ?? 0, acquire ?? release ?? "")).ConfigureAwait(false);
    }

    private Task<ConsulAnswer> DeleteAsync(ConsulRequest request, byte[] name)
    {
        request.CheckConflicts("recurse", "cas");
        var (isTree, index) = (request.Has("recurse"), request.Number("cas"));
        var verb = index is not null ? KvOperation.DeleteCas : isTree ? KvOperation.DeleteTree : KvOperation.Delete;
        return WriteAsync(request, new KvOperation(verb, isTree ? name : NotEmpty(name), Index: index ?? 0));
    }

    /// <summary>Executes an operation. A stale index or a held lock is not an error here: the response is <c>false</c>.</summary>
    private async Task<ConsulAnswer> WriteAsync(ConsulRequest request, KvOperation operation)
    {
        var response = await store.Adapter.Keys.WriteAsync(store.CallerOf(request), KvRequest.Of(operation)).ConfigureAwait(false);
        return response.OrRefuse().Failures switch
        {
            [] => ConsulAnswer.True,
            [{ Error: ConsulError { Kind: ConsulErrorKind.ConditionFailed } }, ..] => ConsulAnswer.False,
            [var failure, ..] => throw ConsulRefusal.Of(failure.Error),
        };
    }
}
