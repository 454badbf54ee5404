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
            if (request.Has("keys"))
            {
                return ListNamesAsync(request, name);
            }

            return request.Has("recurse") ? ListAsync(request, name) : GetAsync(request, NotEmpty(name));
        }

        if (store.ShedsWrite(request))
        {
            return Task.FromResult(ConsulRefusal.Of(KvError.RequestTooManyRequests).Answer);
        }

        return request.Method == HttpMethods.Put ? PutAsync(request, NotEmpty(name)) : DeleteAsync(request, name);
    }

    private static byte[] NotEmpty(byte[] name) => name.Length > 0 ? name : throw ConsulRefusal.BadRequest("Missing key name");

    private Task<ConsulAnswer> GetAsync(ConsulRequest request, byte[] name)
    {
        var key = ConsulKeys.In(ConsulKeys.Kv, name);
        var isRaw = request.Has("raw");
        return store.ReadAsync(request, state => state.Access.CanRead(key) ? [KeyRange.One(key)] : throw ConsulRefusal.PermissionDenied(), state =>
        {
            if (!state.Access.CanRead(key))
            {
                throw ConsulRefusal.PermissionDenied();        // the permission was revoked during the wait
            }

            if (ConsulEntry.Find(state.Kv, name) is not { } entry)
            {
                return ConsulAnswer.NotFound;
            }

            if (isRaw)
            {
                return ConsulAnswer.Raw(entry.Value);
            }

            return ConsulAnswer.Json(json =>
            {
                json.WriteStartArray();
                entry.WriteTo(json);
                json.WriteEndArray();
            });
        });
    }

    private Task<ConsulAnswer> ListAsync(ConsulRequest request, byte[] prefix) =>
        store.ReadAsync(request, [KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))], state => KvLists.Entries(state, prefix));

    /// <summary>Lists key names, each cut off after the next separator. Consul's first clients spelled the parameter <c>seperator</c>.</summary>
    private Task<ConsulAnswer> ListNamesAsync(ConsulRequest request, byte[] prefix)
    {
        var separator = Encoding.UTF8.GetBytes(request["separator"] ?? request["seperator"] ?? "");
        return store.ReadAsync(request, [KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))], state => KvLists.Names(state, prefix, separator));
    }

    private async Task<ConsulAnswer> PutAsync(ConsulRequest request, byte[] name)
    {
        request.CheckConflicts("cas", "acquire", "release");
        var flags = request.Number("flags") ?? 0;
        var index = request.Number("cas");
        var acquire = request["acquire"];
        var release = request["release"];
        var maxBytes = store.Settings.MaxValueBytes;
        var value = await request.ReadBodyAsync(maxBytes, bytes =>
            $"Request body({(bytes is null ? "of unknown length" : $"{bytes} bytes")}) too large, max size: {maxBytes} bytes. See kv.consul.max-value-bytes.")
            .ConfigureAwait(false);
        var verb = (index, acquire, release) switch
        {
            (not null, _, _) => ConsulOperation.Cas,
            (_, not null, _) => ConsulOperation.Lock,
            (_, _, not null) => ConsulOperation.Unlock,
            _ => ConsulOperation.Set,
        };
        return await WriteAsync(request, new ConsulOperation(verb, name, value, flags, index ?? 0, acquire ?? release ?? "")).ConfigureAwait(false);
    }

    private Task<ConsulAnswer> DeleteAsync(ConsulRequest request, byte[] name)
    {
        request.CheckConflicts("recurse", "cas");
        var isTree = request.Has("recurse");
        var index = request.Number("cas");
        var verb = index switch
        {
            not null => ConsulOperation.DeleteCas,
            null when isTree => ConsulOperation.DeleteTree,
            null => ConsulOperation.Delete,
        };
        return WriteAsync(request, new ConsulOperation(verb, isTree ? name : NotEmpty(name), Index: index ?? 0));
    }

    /// <summary>Executes an operation. A stale index or a held lock is not an error here: the response is <c>false</c>.</summary>
    private async Task<ConsulAnswer> WriteAsync(ConsulRequest request, ConsulOperation operation)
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
