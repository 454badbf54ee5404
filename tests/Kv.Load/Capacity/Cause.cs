namespace Kv.Load.Capacity;

/// <summary>The reason why a load was not raised further.</summary>
internal enum Cause
{
    /// <summary>The server returned an error or closed the connection.</summary>
    Refused,

    /// <summary>The kernel killed the server, or it stopped answering with its memory full.</summary>
    Memory,

    /// <summary>The server exited, or gave a wrong answer.</summary>
    Fault,

    /// <summary>A call timed out although memory was free: the machine is too slow, or the server lets the call wait.</summary>
    Timeout,

    /// <summary>The machine ran out of file handles, ports or disk space.</summary>
    Machine,

    /// <summary>This program reached its largest load or its time limit.</summary>
    LoadProgram,
}
