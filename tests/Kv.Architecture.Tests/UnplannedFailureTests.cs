using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that a member continues after an unplanned failure only where nothing shared has changed, and that tests see every pooled array.</summary>
public sealed partial class UnplannedFailureTests
{
    private const string OwnRequest = "fails one request, which reads an immutable state and writes only through the log";
    private const string Passed = "passes the failure to the caller that waits for the work";
    private const string Stops = "stops the member";

    /// <summary>The files that catch every exception and do not throw again, with the reason why that is safe.</summary>
    private static readonly Dictionary<string, string> _catchEverything = new()
    {
        ["Kv.Actors/Applications/Consumers/ConsumerBatch.cs"] = "runs a user's handler; a failure ends the run, and the next begins at the stored position",
        ["Kv.Actors/Adapters/Consul/Health/HealthCheckActor.cs"] = "fails one check, or reads all checks again into the actor's own state",
        ["Kv.Actors/Applications/AkkaCluster/AkkaClusterHost.cs"] = "replaces the users' actor system, on which the store does not depend",
        ["Kv.Actors/Applications/Extensions/MessageSerializer.cs"] = "drops one message that a user's type could not read",
        ["Kv.Actors/Applications/Persistence/Events/EventBatcher.cs"] = Passed,
        ["Kv.Actors/Applications/Persistence/Events/EventJournal.cs"] = "rejects one event that a user's serializer could not write",
        ["Kv.Actors/Backup/Continuous/Timelines/PastStates.cs"] = Passed,
        ["Kv.Actors/Common/Dispatch/SleepingScheduler.cs"] = "a timer's action runs outside the scheduler's lock; the member's own only send a message",
        ["Kv.Actors/Consensus/Remoting/PeerStream.cs"] = "drops one connection with its queue, which Raft treats as lost messages",
        ["Kv.Actors/Store/Checkpoints/ValuePlacement.cs"] = Stops,
        ["Kv.Actors/Watch/WatchFlow.cs"] = "ends one watch stream",
        ["Kv.Gateway/Diagnosis/DiagnosisProtocol.cs"] = "the checks only read",
        ["Kv.Gateway/Frontend/Auth/PasswordHasher.cs"] = Passed,
        ["Kv.Gateway/GatewayProcess.cs"] = Stops,
        ["Kv.Gateway/Hosting/TakeoverRunner.cs"] = "its progress is in the log, from which the next attempt resumes",
        ["Kv.Gateway/Protocols/Consul/Dns/DnsServer.cs"] = OwnRequest,
        ["Kv.Gateway/Protocols/Etcd/Services/KeepAliveStream.cs"] = Passed,
        ["Kv.Gateway/Transport/Http/Http2PipelineRequest.cs"] = OwnRequest,
        ["Kv.Gateway/Transport/Http2/Calls/GrpcCall.cs"] = OwnRequest,
        ["Kv.Gateway/Transport/Http2/Calls/UnaryCall.cs"] = OwnRequest,
        ["Kv.Gateway/Transport/Http2/Http2Connection.Frames.cs"] = OwnRequest,
        ["Kv.Gateway/Transport/Http2/Http2Output.Flush.cs"] = "closes one connection; the thread's encoder is left empty",
        ["Kv.Persistence/GarbageCollection/LargeArrays.cs"] = "the function only allocates",
        ["Kv.Persistence/GarbageCollection/PauseLog.cs"] = "only a metric misses a pause, which the next collection adds",
        ["Kv.Persistence/Journal/PromptJournal.cs"] = "fails the write, which stops its actor; Raft's stops the member",
        ["Kv.Persistence/Journal/WalJournal.cs"] = "removes the event from the thread's buffer and rejects it; Raft then stops the member",
        ["Kv.Persistence/Wal/WalWriter.cs"] = Stops,
    };

    /// <summary>The files with state for each thread, which outlives a failed request, and why the next user is not harmed.</summary>
    private static readonly Dictionary<string, string> _threadStatic = new()
    {
        ["Kv.Actors/Common/Dispatch/AfterTurns.cs"] = "a queue of work, without bytes",
        ["Kv.Actors/Common/Dispatch/PacedTurns.cs"] = "the running turn, without bytes",
        ["Kv.Gateway/Transport/Http2/Calls/MessageDecoder.cs"] = "cleared after each use",
        ["Kv.Gateway/Transport/Http2/Calls/MessageSerializer.cs"] = "cleared before each use: FailedRentTests",
        ["Kv.Gateway/Transport/Http2/DataQueue.cs"] = "cleared before each use: FailedRentTests",
        ["Kv.Persistence/GarbageCollection/LargeArrays.cs"] = "a flag that is restored after each use",
        ["Kv.Persistence/Journal/WalJournal.cs"] = "cleared before each use: WalJournalSpec",
    };

    private static IEnumerable<SourceFile> Member => SourceTree.Products.SelectMany(SourceTree.Of);

    [GeneratedRegex(@"\b(?:Array|Memory)Pool<\w+>\.(?:Shared|Create)\b")]
    private static partial Regex SharedPool { get; }

    [Fact]
    public void Each_clause_that_continues_after_any_exception_has_a_reason() => AssertListed(
        _catchEverything, Member.Where(static file => file.Code.Contains("catch", StringComparison.Ordinal) && ContinuesAfterAnything(file)),
        "Catch only the planned exceptions, or stop the member. If nothing shared can have changed, list the file with the reason:");

    [Fact]
    public void Each_state_for_a_thread_has_a_reason() => AssertListed(
        _threadStatic, Member.Where(static file => file.Code.Contains("[ThreadStatic]", StringComparison.Ordinal)),
        "State for each thread outlives a failed request. Test it with PoolCheck, and list the file:");

    [Fact]
    public void Arrays_are_rented_through_the_pool_that_tests_check()
    {
        var findings = Member.Concat(SourceTree.Of("clients")).Where(static file => file.Name != "Pool.cs" && SharedPool.IsMatch(file.Code))
            .Select(static file => file.Path).ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("Use the class Pool, and test the code with PoolCheck.FailEachRent:", findings));
    }

    private static bool ContinuesAfterAnything(SourceFile file) =>
        CSharpSyntaxTree.ParseText(file.Text).GetRoot().DescendantNodes().OfType<CatchClauseSyntax>()
            .Any(static clause => CatchesAnything(clause) && clause.Block.Statements.LastOrDefault() is not ThrowStatementSyntax);

    private static bool CatchesAnything(CatchClauseSyntax clause)
    {
        var filter = clause.Filter?.FilterExpression.ToString();
        var isNarrowed = filter is not null && !filter.Contains(" is not ", StringComparison.Ordinal);
        return clause.Declaration?.Type.ToString() switch
        {
            "OutOfMemoryException" => true,
            null or "Exception" or "SystemException" => !isNarrowed,
            _ => false,
        };
    }

    private static void AssertListed(Dictionary<string, string> listed, IEnumerable<SourceFile> files, string rule)
    {
        var found = files.Select(static file => file.Path).ToList();
        var unlisted = found.Except(listed.Keys).ToList();
        Assert.True(unlisted.Count == 0, SourceTree.Report(rule, unlisted));
        Assert.Empty(listed.Keys.Except(found));
    }
}
