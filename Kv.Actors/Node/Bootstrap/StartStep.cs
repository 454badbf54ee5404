namespace Kv.Actors.Bootstrap;

/// <summary>The ways to gather a fact for <see cref="StartPlan.Decide"/>, in the order in which a start may need them.</summary>
/// <remarks>Several steps wait or write, so a step runs only when the decision asks for it, and at most once.</remarks>
internal enum StartStep
{
    /// <summary>Locks the directory, completes a set-aside that a crash interrupted, and reads <see cref="DiskFacts.Markers"/>.</summary>
    LockDirectory,

    /// <summary>Discards a mistaken bootstrap, and reads <see cref="DiskFacts.Stored"/>.</summary>
    ReadIdentity,

    /// <summary>Asks the members in the settings which cluster they belong to: <see cref="PeerAnswers.ConfiguredCluster"/>.</summary>
    AskClusterId,

    /// <summary>Opens the log and verifies it against the identity and the checkpoints: <see cref="DiskFacts.Log"/>.</summary>
    OpenLog,

    /// <summary>Begins the incarnation of a member without data, cancels a forced start, and reads <see cref="DiskFacts.IsRejoining"/>.</summary>
    BeginWithoutData,

    /// <summary>
    /// Waits until the backup locations are read or a running cluster answers: <see cref="DiskFacts.EarlierBackups"/> or
    /// <see cref="PeerAnswers.WhileWaitingForBackups"/>.
    /// </summary>
    FindEarlierBackups,

    /// <summary>Finds the backup that <c>--restore-from</c> names: <see cref="DiskFacts.Backup"/>.</summary>
    ReadBackup,

    /// <summary>Waits until another member answers or this one may bootstrap: <see cref="PeerAnswers.BeforeBootstrap"/>.</summary>
    WaitForOtherMembers,

    /// <summary>Asks for the member list of the cluster to join: <see cref="PeerAnswers.ForJoin"/>.</summary>
    AskToJoin,
}
