using System.IO;
using System.Linq;
using Microsoft.Build.Framework;
using Mono.Cecil;
using Mono.Cecil.Cil;

/// <summary>Writes a copy of Akka.dll in which <c>ConfigurationFactory.Default()</c> keeps its result, an immutable configuration.</summary>
/// <remarks>An MSBuild task: see AkkaDefaults.targets.</remarks>
public sealed class CacheAkkaDefaults : Microsoft.Build.Utilities.Task
{
    [Required]
    public string Original { get; set; } = "";

    [Required]
    public string Copy { get; set; } = "";

    public override bool Execute()
    {
        using var akka = ModuleDefinition.ReadModule(Original);
        var factory = akka.GetType("Akka.Configuration.ConfigurationFactory");
        var parse = factory.Methods.Single(static method => method.Name == "Default");
        var parsed = new FieldDefinition("_parsedDefault", FieldAttributes.Private | FieldAttributes.Static, parse.ReturnType);
        factory.Fields.Add(parsed);

        // Turns `return expression;` into `return _parsedDefault ??= expression;`.
        var code = parse.Body.GetILProcessor();
        var first = parse.Body.Instructions[0];
        var exit = parse.Body.Instructions.Single(static instruction => instruction.OpCode == OpCodes.Ret);
        code.InsertBefore(exit, code.Create(OpCodes.Dup));
        code.InsertBefore(exit, code.Create(OpCodes.Stsfld, parsed));
        code.InsertBefore(first, code.Create(OpCodes.Ldsfld, parsed));
        code.InsertBefore(first, code.Create(OpCodes.Dup));
        code.InsertBefore(first, code.Create(OpCodes.Brtrue, exit));
        code.InsertBefore(first, code.Create(OpCodes.Pop));

        Directory.CreateDirectory(Path.GetDirectoryName(Copy));
        akka.Write(Copy);
        return true;
    }
}
