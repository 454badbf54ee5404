using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Apply;

/// <summary>Tests transaction rules that random runs may miss. Source: docs/reference/semantics/kv.md §6 to §7.</summary>
public sealed class TxnEvaluatorTests
{
    private readonly KvApplier _applier = new(new MvccStore(), new LeaseTable());

    private static ByteString B(string text) => ByteString.CopyFromUtf8(text);

    private static RequestOp Put(string key) => new() { RequestPut = new PutRequest { Key = B(key) } };

    private static RequestOp Get(string key, long revision = 0) => new() { RequestRange = new RangeRequest { Key = B(key), Revision = revision } };

    private static RequestOp Del(string key) => new() { RequestDeleteRange = new DeleteRangeRequest { Key = B(key) } };

    private Outcome<TxnResponse> Run(params RequestOp[] ops)
    {
        var txn = new TxnRequest();
        txn.Success.AddRange(ops);
        return _applier.Apply(txn);
    }

    [Fact]
    public void Inner_headers_have_the_old_revision_before_the_first_write_and_the_new_one_after()
    {
        var response = Run(Get("a"), Del("none"), Put("a"), Get("a"), Del("none"), new RequestOp { RequestTxn = new TxnRequest() }).Value!;
        Assert.Equal(2, response.Header.Revision);
        Assert.Equal(1, response.Responses[0].ResponseRange.Header.Revision);
        Assert.Equal(1, response.Responses[1].ResponseDeleteRange.Header.Revision);
        Assert.Equal(2, response.Responses[2].ResponsePut.Header.Revision);
        Assert.Equal(2, response.Responses[3].ResponseRange.Header.Revision);
        Assert.Equal(2, response.Responses[3].ResponseRange.Kvs[0].ModRevision);
        Assert.Equal(2, response.Responses[4].ResponseDeleteRange.Header.Revision);
        Assert.Equal(new ResponseHeader(), response.Responses[5].ResponseTxn.Header);
        Assert.True(response.Responses[5].ResponseTxn.Succeeded);
    }

    /// <summary>Validation accepts it, as in etcd. etcd then panics when applying it, on every member and after every restart.</summary>
    [Theory]
    [InlineData("a", KvError.KeyNotFound)]
    [InlineData("c", KvError.None)]
    public void A_put_cannot_keep_the_value_of_a_key_deleted_by_an_open_ended_range(string from, KvError expected)
    {
        Run(Put("b"));
        var delete = new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = B(from), RangeEnd = ByteString.CopyFrom(0) } };
        var put = new RequestOp { RequestPut = new PutRequest { Key = B("b"), IgnoreValue = true } };
        var txn = new TxnRequest { Success = { delete, put } };
        Assert.Equal(KvError.None, RequestValidation.CheckTxn(txn));
        Assert.Equal(expected, _applier.Apply(txn).Error);
        Assert.Equal(expected == KvError.None ? 3 : 2, _applier.Store.CurrentRevision);
    }

    [Fact]
    public void A_range_at_the_revision_of_its_own_transaction_fails_the_transaction()
    {
        Assert.Equal(KvError.FutureRev, Run(Put("a"), Get("a", 2)).Error);
        Assert.Equal(1, _applier.Store.CurrentRevision);
        Assert.Null(_applier.Store.Publish().Get("a"u8));
    }

    [Fact]
    public void A_negative_revision_means_compacted_in_a_transaction_and_newest_outside()
    {
        Assert.Equal(KvError.None, Run(Get("a", -1)).Error);        // the compact revision of a store never compacted
        Assert.Equal(KvError.Compacted, Run(Get("a", -2)).Error);
        Assert.True(_applier.Store.Root.Read(new RangeRequest { Key = B("a"), Revision = -2 }).Ok);
    }

    [Fact]
    public void Nested_decisions_see_the_state_before_the_transaction()
    {
        var nested = new TxnRequest();
        nested.Compare.Add(new Compare { Key = B("a"), Target = Compare.Types.CompareTarget.Version, Result = Compare.Types.CompareResult.Equal, Version = 1 });
        var response = Run(Put("a"), new RequestOp { RequestTxn = nested }).Value!;
        Assert.False(response.Responses[1].ResponseTxn.Succeeded);
    }

    [Fact]
    public void A_missing_key_is_reported_before_a_missing_lease_unlike_in_a_single_put_and_undoes_everything()
    {
        var put = new RequestOp { RequestPut = new PutRequest { Key = B("b"), Lease = 9, IgnoreValue = true } };
        Assert.Equal(KvError.KeyNotFound, Run(Put("a"), put).Error);
        Assert.Equal(KvError.LeaseNotFound, _applier.Apply(put.RequestPut).Error);
        put.RequestPut.IgnoreValue = false;
        Assert.Equal(KvError.LeaseNotFound, Run(Put("a"), put).Error);
        Assert.Equal(1, _applier.Store.CurrentRevision);
    }

    /// <summary>Found by sending random requests to etcd and to this service.</summary>
    [Fact]
    public void A_put_error_takes_precedence_over_a_range_error_in_any_order()
    {
        var put = new RequestOp { RequestPut = new PutRequest { Key = B("b"), Lease = 9 } };
        Assert.Equal(KvError.LeaseNotFound, Run(Get("a", 99), put).Error);
        var nested = new TxnRequest { Success = { Get("a", 99) } };
        Assert.Equal(KvError.LeaseNotFound, Run(new RequestOp { RequestTxn = nested }, put).Error);
        Assert.Equal(KvError.FutureRev, Run(new RequestOp { RequestTxn = nested }, Get("a", -9), Put("c")).Error);
    }

    /// <summary>Regression: a 330 KB request with 27,000 ranges over a thousand keys crashed every member, also after each restart.</summary>
    [Theory]
    [InlineData("range")]
    [InlineData("range at a revision before the keys")]
    [InlineData("range of what is put before it")]
    [InlineData("compare")]
    [InlineData("delete")]
    public void Nested_ranges_that_look_at_millions_of_keys_are_refused(string how)
    {
        const int Keys = 400;
        var keys = Enumerable.Range(0, Keys).Select(static i => Put($"k{i:000}")).ToArray();
        if (how != "range of what is put before it")
        {
            Run(keys);
        }

        RangeRequest all = new() { Key = B("k"), RangeEnd = B("l"), Revision = how.EndsWith("keys", StringComparison.Ordinal) ? 1 : 0 };
        var inner = new TxnRequest { Success = { new RequestOp() { RequestRange = all } } };
        if (how == "compare")
        {
            inner.Compare.Add(
                new Compare
                {
                    Key = all.Key,
                    RangeEnd = all.RangeEnd,
                    Target = Compare.Types.CompareTarget.Version,
                    Result = Compare.Types.CompareResult.Greater,
                });
        }
        else if (how == "delete")
        {
            inner.Success[0] = new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = all.Key, RangeEnd = all.RangeEnd } };
        }

        var many = new TxnRequest { Success = { Enumerable.Repeat(new RequestOp { RequestTxn = inner }, 60) } };
        var outer = Enumerable.Repeat(new RequestOp { RequestTxn = many }, 60).Append(Put("w"));
        Assert.Equal(KvError.TooManyOps, Run([.. how == "range of what is put before it" ? keys : [], .. outer]).Error);
        Assert.Equal(how == "range of what is put before it" ? 1 : 2, _applier.Store.CurrentRevision);
    }

    /// <summary>A transaction that reads each key once or twice is served, however many ranges it has. So are a few ranges over all keys.</summary>
    [Fact]
    public void Many_ranges_that_partition_the_keys_are_answered()
    {
        Run([.. Enumerable.Range(0, 1000).Select(static i => Put($"k{i:000}"))]);
        var all = new RequestOp { RequestRange = new RangeRequest { Key = B("k"), RangeEnd = B("l") } };
        var parts = Enumerable.Range(0, 100)
            .Select(static i => new RequestOp { RequestRange = new RangeRequest { Key = B($"k{i:00}"), RangeEnd = B($"k{i:00}:") } });
        Assert.Equal(5000, Run([.. parts, all, all, all, all]).Value!.Responses.Sum(static one => one.ResponseRange.Kvs.Count));
    }

    /// <summary>Regression: above a share of the heap the caller got an error, although the writes were applied.</summary>
    [Fact]
    public void An_applied_transaction_gets_its_response_however_large_it_is()
    {
        const int Bytes = 1_000_000;
        _applier.Apply(new PutRequest { Key = B("big"), Value = ByteString.CopyFrom(new byte[Bytes]) });
        var delete = new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = B("big"), PrevKv = true } };
        var responses = Run([.. Enumerable.Repeat(Get("big"), 300), delete]).Value!.Responses;
        Assert.All(responses.SkipLast(1), static one => Assert.Equal(Bytes, one.ResponseRange.Kvs[0].Value.Length));
        Assert.Equal(Bytes, responses[^1].ResponseDeleteRange.PrevKvs[0].Value.Length);
    }

    /// <summary>Different lengths prove that values are unequal, but not which is greater.</summary>
    [Theory]
    [InlineData("b", true, false, false)]
    [InlineData("a", false, true, false)]
    [InlineData("ab", false, true, false)]
    [InlineData("", false, true, false)]
    [InlineData("bb", false, false, true)]
    [InlineData("c", false, false, true)]
    public void A_condition_about_values_holds_if_it_does_for_every_key_of_its_range(string given, bool equal, bool greater, bool less)
    {
        foreach (var key in (string[])["k1", "k2"])
        {
            _applier.Apply(new PutRequest { Key = B(key), Value = B("b") });
        }

        var holds = Enum.GetValues<Compare.Types.CompareResult>().ToDictionary(static result => result, result => _applier.Apply(new TxnRequest
        {
            Compare = { new Compare { Key = B("k"), RangeEnd = B("l"), Target = Compare.Types.CompareTarget.Value, Result = result, Value = B(given) } },
        }).Value!.Succeeded);
        Assert.Equal((equal, !equal), (holds[Compare.Types.CompareResult.Equal], holds[Compare.Types.CompareResult.NotEqual]));
        Assert.Equal((greater, less), (holds[Compare.Types.CompareResult.Greater], holds[Compare.Types.CompareResult.Less]));
    }

    [Theory]
    [InlineData(Compare.Types.CompareTarget.Value, 0, false)]
    [InlineData(Compare.Types.CompareTarget.Value, 3, false)]
    [InlineData(Compare.Types.CompareTarget.Value, 9, false)]
    [InlineData(Compare.Types.CompareTarget.Version, 0, true)]
    [InlineData(Compare.Types.CompareTarget.Mod, 1, false)]
    [InlineData((Compare.Types.CompareTarget)9, 0, true)]
    [InlineData((Compare.Types.CompareTarget)9, 3, false)]
    [InlineData(Compare.Types.CompareTarget.Version, 9, true)]
    public void A_missing_key_has_zeros_but_no_value(Compare.Types.CompareTarget target, int result, bool holds)
    {
        foreach (var end in new[] { "", "z" })
        {
            var txn = new TxnRequest();
            txn.Compare.Add(new Compare { Key = B("none"), RangeEnd = B(end), Target = target, Result = (Compare.Types.CompareResult)result });
            Assert.Equal(holds, _applier.Apply(txn).Value!.Succeeded);
        }
    }
}
