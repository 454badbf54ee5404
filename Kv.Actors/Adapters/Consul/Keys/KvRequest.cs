using Kv.Actors.Adapters.Consul.Common;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>Operations on keys that take effect together or not at all.</summary>
/// <param name="Operations">A null stands for an empty operation of a transaction, which only takes up a position.</param>
/// <param name="IsTransaction">Whether the request came through the transaction API, which checks all operations before it runs any.</param>
internal sealed record KvRequest(IReadOnlyList<ConsulOperation?> Operations, bool IsTransaction)
{
    /// <summary>The failure of the operation whose results <see cref="AdmitsResults"/> refused.</summary>
    public static ConsulError ResultsTooLarge { get; } = ConsulError.Invalid("the results of the transaction are too large");

    /// <summary>Is asked after each operation whether there is this much memory for the results; null for no limit.</summary>
    public Func<long, bool>? AdmitsResults { get; init; }

    /// <summary>Whether any operation can change a key.</summary>
    public bool HasWrites => Operations.Any(static operation => operation is { IsWrite: true });

    /// <summary>Whether all operations that can change a key are deletions.</summary>
    public bool OnlyDeletes => Operations.All(static operation =>
        operation is null or { IsWrite: false } or { Verb: ConsulOperation.Delete or ConsulOperation.DeleteCas or ConsulOperation.DeleteTree });

    /// <summary>Creates a request with one operation.</summary>
    public static KvRequest Of(ConsulOperation operation) => new([operation], IsTransaction: false);

    /// <summary>Adds the operations to a transaction. As in Consul, it continues after an error, so that the response lists all errors.</summary>
    public KvResponse ApplyTo(ConsulTxn txn)
    {
        var response = new KvResponse([], []);
        for (var i = 0; IsTransaction && i < Operations.Count; i++)
        {
            if (Operations[i]?.Precheck(txn) is { } error)
            {
                response.Failures.Add(new KvFailure(i, error));
            }
        }

        if (!response.Succeeded)
        {
            return response;
        }

        var (bytes, counted) = (0L, 0);
        for (var i = 0; i < Operations.Count; i++)
        {
            var listed = Operations[i] is { Verb: ConsulOperation.GetTree } tree ? txn.CountStored(tree.Key) : 0;
            if (listed > 0 && AdmitsResults?.Invoke(bytes + (listed * KvResult.LeastMemoryBytes)) == false)
            {
                return new KvResponse([], [new KvFailure(i, ResultsTooLarge)]);
            }

            if (Operations[i]?.Apply(txn, response.Results) is { } error)
            {
                response.Failures.Add(new KvFailure(i, error));
            }

            for (; counted < response.Results.Count; counted++)
            {
                bytes += response.Results[counted].MemoryBytes;
            }

            if (AdmitsResults?.Invoke(bytes) == false)
            {
                return new KvResponse([], [new KvFailure(i, ResultsTooLarge)]);
            }
        }

        return response;
    }
}
