using System.IO;
using System.Linq;
using Microsoft.Build.Framework;
using Mono.Cecil;
using Mono.Cecil.Cil;

/// <summary>Writes a copy of an assembly in which a static method keeps its first result. It must have no parameters and one return statement.</summary>
/// <remarks>An MSBuild task: see AkkaDefaults.targets.</remarks>
public sealed class CacheResult : Microsoft.Build.Utilities.Task
{
    [Required]
    public string Original { get; set; } = "";

    [Required]
    public string Copy { get; set; } = "";

    [Required]
    public string TypeName { get; set; } = "";

    [Required]
    public string MethodName { get; set; } = "";

    public override bool Execute()
    {
        using var module = ModuleDefinition.ReadModule(Original);
        var type = module.GetType(TypeName);
        var method = type.Methods.Single(each => each.Name == MethodName && each.IsStatic && !each.HasParameters);
        var result = new FieldDefinition("_cachedResult", FieldAttributes.Private | FieldAttributes.Static, method.ReturnType);
        type.Fields.Add(result);

        // Turns `return expression;` into `return _cachedResult ??= expression;`.
        var code = method.Body.GetILProcessor();
        var first = method.Body.Instructions[0];
        var exit = method.Body.Instructions.Single(static instruction => instruction.OpCode == OpCodes.Ret);
        code.InsertBefore(exit, code.Create(OpCodes.Dup));
        code.InsertBefore(exit, code.Create(OpCodes.Stsfld, result));
        code.InsertBefore(first, code.Create(OpCodes.Ldsfld, result));
        code.InsertBefore(first, code.Create(OpCodes.Dup));
        code.InsertBefore(first, code.Create(OpCodes.Brtrue, exit));
        code.InsertBefore(first, code.Create(OpCodes.Pop));

        Directory.CreateDirectory(Path.GetDirectoryName(Copy));
        module.Write(Copy);
        return true;
    }
}
